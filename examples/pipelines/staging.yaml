# The database that refresh/ fills every night. Applications use its Secret, orders-staging-connection.
# Do not add restoreFrom, or staging starts with production's rows, unscrubbed.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders-staging
spec:
  className: postgres
  engine: postgres
  # The same version as in refresh/incoming.yaml.
  version: "16"
  sizeGb: 20
  # Each refresh keeps the previous data for this window, and the operator keeps no more than three such databases.
  # With the default of 7d, with Retain or with deletionProtection, the fourth refresh would be refused.
  recoveryWindow: 1d
  deletionPolicy: Delete
  backupPolicy: None
