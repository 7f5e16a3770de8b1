# Two more classes for the PostgreSQL server of docs/tasks/administrator/set-up-server.md, which creates the Secret postgres-servers.
# Small databases that are dropped with their resources, so that the next preview with the same name starts empty.
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: preview
spec:
  provider: postgres
  credentialsSecretRef:
    name: postgres-servers
  parameters:
    connectionLimit: "5"
  allowed:
    sizeGb: { max: 5 }
  defaults:
    recoveryWindow: 0s
---
# Databases that outlive their resources, only for namespaces with the label environment=production.
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: production
spec:
  provider: postgres
  credentialsSecretRef:
    name: postgres-servers
  allowed:
    namespaceSelector:
      matchLabels: { environment: production }
  defaults:
    deletionPolicy: Retain
  recovery:
    # A re-created namespace gets its databases back. Remove this if another team could reuse the name.
    namespaceMatch: Name
