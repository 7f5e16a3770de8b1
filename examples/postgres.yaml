# A class for existing PostgreSQL servers, and a database with a chosen name and extensions.
# Prepare the servers and the template as in docs/providers/postgres.md, then run:
#   kubectl -n externaldatabase-system create secret generic postgres-servers --from-file=servers --from-file=ca.crt
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: postgres
spec:
  provider: postgres
  credentialsSecretRef:
    name: postgres-servers
  parameters:
    template: app_template
    connectionLimit: "20"
  allowed:
    extensions: [citext, pg_trgm, pgcrypto]
  defaults:
    deletionPolicy: Retain
  recovery:
    namespaceMatch: Name # Not if a namespace's name can pass to another team, nor for CI and previews.
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: search
spec:
  className: postgres
  engine: postgres
  version: "16"
  sizeGb: 20
  databaseName: search
  extensions: [pg_trgm]
