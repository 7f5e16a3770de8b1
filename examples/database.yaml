apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: my-database
spec:
  engine: postgres
  version: "14" # Or the nearest newer version that a server has
  sizeGb: 20
