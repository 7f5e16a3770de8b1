# A class for existing MySQL or MariaDB servers, and a database. Prepare the servers as in docs/providers/mysql.md, then run:
#   kubectl -n externaldatabase-system create secret generic mysql-servers --from-file=servers --from-file=ca.crt
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: mysql
spec:
  provider: mysql
  credentialsSecretRef:
    name: mysql-servers
  parameters:
    connectionLimit: "20"
  defaults:
    deletionPolicy: Retain
  recovery:
    namespaceMatch: Name # Not if a namespace's name can pass to another team, nor for CI and previews.
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: shop
spec:
  className: mysql
  engine: mysql
  version: "9"
  sizeGb: 20
  databaseName: db_shop
