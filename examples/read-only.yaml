# Adds the Secret orders-reporting, whose login can read every table and write none.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders
spec:
  engine: postgres
  version: "16"
  sizeGb: 20
  readOnlySecretRef:
    name: orders-reporting
