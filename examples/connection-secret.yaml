apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: storefront
spec:
  engine: postgres
  version: "14" # Or the nearest newer version that a server has
  sizeGb: 20
  connectionSecretRef:
    labels:
      app.kubernetes.io/part-of: shop
    annotations:
      reloader.stakater.com/match: "true"
    extraKeys:
      DATABASE_URL: $(uri)
      DATABASE_ADDRESS: $(host):$(port)
