# Rotates the password every 30 days. Applications have one hour to load the new credentials.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: payments
spec:
  engine: postgres
  version: "14" # Or the nearest newer version that a server has
  sizeGb: 20
  rotation:
    interval: 720h
    overlap: 1h
