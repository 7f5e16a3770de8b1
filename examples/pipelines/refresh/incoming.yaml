# The temporary copy of production. refresh.sh creates and deletes it, so do not apply this file yourself.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders-staging-incoming
spec:
  restoreFrom:
    database: { namespace: production, name: orders }
  className: postgres
  engine: postgres
  # The major version of one of the class's servers. Neither it nor the size may be lower than production's.
  version: "16"
  sizeGb: 20
  # The unscrubbed rows must neither outlast this resource nor reach a bucket.
  deletionPolicy: Delete
  recoveryWindow: 0s
  backupPolicy: None
