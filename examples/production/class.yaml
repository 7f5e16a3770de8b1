# A PostgreSQL class with backups. Replace BUCKET, and follow docs/tasks/administrator/set-up-server.md.
#
# A rebuilt cluster has only what this file says. If a guide patches the class, make the same change here, as for
# recovery.previousClusters, parameters.identity and grants. Add no empty list for those, which each sync would restore.
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: postgres
  # For resources without a className. It would displace another default class.
  # annotations: { db.my.domain/is-default-class: "true" }
spec:
  provider: postgres
  # Keys: host, username and password, and optionally port, sslmode and ca.crt. The key servers replaces all but ca.crt.
  # The addresses are in the Secret, so applying this file never brings back a server that you have replaced.
  credentialsSecretRef: { name: postgres-servers }
  parameters:
    # The most connections of each user. Two pods with pools of ten need up to 40 during a rolling update.
    # Choose more than any user of an existing or imported database needs.
    connectionLimit: "40"
    # Admits your backup job and pooler to each database. Create the roles first.
    # connectRoles: backup,pgbouncer
  allowed:
    # Refuses resources that ask for more, including imports.
    sizeGb: { max: 100 }
    # The most users that a database can have besides its main user. Each one gets the whole connectionLimit.
    maxUsers: 2
    # The server gets only a hash of a password that a team chooses, so its own policy does not apply.
    minPasswordLength: 16
    # Teams can ask for these trusted extensions. For others, such as vector, see docs/tasks/developer/use-extensions.md.
    extensions: [btree_gin, btree_gist, citext, hstore, ltree, pg_trgm, pgcrypto, unaccent, uuid-ossp]
  recovery:
    # A re-created namespace gets its databases back. Remove this if another team could reuse the name.
    namespaceMatch: Name
  backups:
    # Keep this URL after a disaster, because a resource that finds no backups starts empty. Give staging another prefix.
    url: s3://BUCKET/backups
    # Keys: ageIdentity, AWS_REGION, and either AWS_ROLE_ARN or both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    # Another service than Amazon S3 also needs AWS_ENDPOINT_URL.
    secretRef: { name: backups }
    # Backups and their trials load the server, so they start at night. The time is in UTC.
    startTime: "02:00"
    # Some mistakes are noticed late, so one backup of each month stays for a year. So does the last backup of a deleted
    # database. But a database that is purged within 30 days of its first backup keeps its backups for only 14 days.
    keep: 365d
    monthlyAfter: 14d
    # Trials also load the rows of databases up to 1 GiB. Keep 4 GiB plus max_wal_size free on each server for that. See
    # docs/tasks/administrator/set-up-backups.md#let-trials-load-the-rows
    verifyMaxSizeGb: 1
