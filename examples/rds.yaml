# An RDS class that lets teams choose an instance class, and a database that uses it. Create the Secret first:
#   kubectl -n externaldatabase-system create secret generic class-rds \
#     --from-literal=AWS_ACCESS_KEY_ID=ID --from-literal=AWS_SECRET_ACCESS_KEY=KEY
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: rds
spec:
  provider: aws-rds
  parameters:
    region: eu-west-1
    subnetGroup: databases # Replace both with your own. Otherwise RDS uses the default VPC.
    securityGroups: sg-0123456789abcdef0
    instanceClass: db.t4g.small
    backupRetentionDays: "7"
    maintenanceWindow: sun:03:00-sun:04:00
    applyImmediately: "false" # Disruptive changes wait for the maintenance window.
    repairDrift: "true" # Editing the parameters updates existing instances.
  credentialsSecretRef:
    name: class-rds
  allowed:
    parameters:
      - name: instanceClass
        values: [db.t4g.small, db.m7g.large]
  tags:
    environment: production
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabase
metadata:
  name: orders
spec:
  className: rds
  engine: postgres
  version: "16"
  sizeGb: 20
  parameters:
    instanceClass: db.m7g.large
  tags:
    team: checkout
