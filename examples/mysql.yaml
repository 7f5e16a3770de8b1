# A class for a MySQL or MariaDB server, and a database with a chosen name.
# Create the operator's login as in docs/tasks/administrator/set-up-server.md, and then its Secret.
#   kubectl -n externaldatabase-system create secret generic mysql-servers \
#     --from-literal=host=HOST --from-literal=username=edb_operator --from-literal=password=PASSWORD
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
    # A re-created namespace gets its databases back. Remove this if another team could reuse the name.
    namespaceMatch: Name
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: shop
spec:
  className: mysql
  engine: mysql # Or mariadb
  version: "8" # The server's major version
  sizeGb: 20
  databaseName: db_shop
