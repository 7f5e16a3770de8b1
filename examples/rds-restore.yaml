# A database restored from a snapshot, in the class of rds.yaml.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders-restored
spec:
  className: rds
  engine: postgres
  version: "16"
  sizeGb: 20
  restoreFrom:
    snapshot: orders-before-migration
