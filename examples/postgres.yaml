# The default class for a PostgreSQL server, and a database with a chosen name and an extension.
# Create the operator's login as in docs/tasks/administrator/set-up-server.md, and then its Secret.
#   kubectl -n externaldatabase-system create secret generic postgres-servers \
#     --from-literal=host=HOST --from-literal=username=edb_operator --from-literal=password=PASSWORD
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: postgres
  annotations:
    db.my.domain/is-default-class: "true"
spec:
  provider: postgres
  credentialsSecretRef:
    name: postgres-servers
  parameters:
    connectionLimit: "20"
  allowed:
    extensions: [citext, pg_trgm, pgcrypto]
  defaults:
    deletionPolicy: Retain
  recovery:
    # A re-created namespace gets its databases back. Remove this if another team could reuse the name.
    namespaceMatch: Name
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: search
spec:
  className: postgres
  engine: postgres
  version: "16" # The server's major version
  sizeGb: 20
  databaseName: search
  extensions: [pg_trgm]
