# Creates databases on the server that the Secret in postgres.yaml lists.
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: trial
spec:
  provider: postgres
  credentialsSecretRef:
    name: trial-postgres
    namespace: externaldatabase-system
