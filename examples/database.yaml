apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: my-database
spec:
  engine: postgres
  version: "16"
  sizeGb: 20
