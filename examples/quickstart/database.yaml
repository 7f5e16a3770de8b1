apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders
spec:
  className: trial
  engine: postgres
  version: "16"
  sizeGb: 1
  connectionSecretRef:
    name: orders-connection
