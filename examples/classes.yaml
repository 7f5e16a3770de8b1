# Two more classes for the PostgreSQL server of docs/setup.md, which creates the Secret postgres-servers.
# Small databases that are purged an hour after their resources are deleted.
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
    recoveryWindow: 1h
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
    namespaceMatch: Name # Not if a namespace's name can pass to another team, nor for CI and previews.
