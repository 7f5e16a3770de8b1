# Adds the Secrets sales-reporting, which can only read, and sales-app, which can change data but not the schema.
# Run migrations with the Secret sales-connection.
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: sales
spec:
  engine: postgres
  version: "14" # Or the nearest newer version that a server has
  sizeGb: 20
  users:
    - name: reporting
      access: ReadOnly
    - name: app
      access: ReadWrite
      secretRef:
        extraKeys:
          DATABASE_URL: $(uri)
