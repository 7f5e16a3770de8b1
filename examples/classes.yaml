# Two example classes. The first is the default. Add their hosts to the Helm value allowNet, and create their Secrets:
#   kubectl -n externaldatabase-system create secret generic class-standard --from-literal=token=TOKEN
#   kubectl -n externaldatabase-system create secret generic class-production \
#     --from-literal=AWS_ACCESS_KEY_ID=ID --from-literal=AWS_SECRET_ACCESS_KEY=KEY
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: standard
  annotations:
    db.my.domain/is-default-class: "true"
spec:
  provider: http
  parameters:
    url: https://db.cloud.example
  credentialsSecretRef:
    name: class-standard
  allowed:
    engines: [postgres]
    versions: ["15", "16", "17"]
    sizeGb: { min: 10, max: 500 }
  defaults:
    deletionPolicy: Retain
  recovery:
    namespaceMatch: Name # Not if a namespace's name can pass to another team, nor for CI and previews.
  rateLimit: { concurrency: 32, perSecond: 20 }
---
apiVersion: crd.my.domain/v1
kind: ExternalDatabaseClass
metadata:
  name: production
spec:
  provider: aws-rds
  parameters:
    region: eu-west-1
    instanceClass: db.m7g.large
    multiAz: "true"
    subnetGroup: databases
  credentialsSecretRef:
    name: class-production
  allowed:
    parameters:
      - name: instanceClass
        values: [db.m7g.large, db.m7g.xlarge]
  defaults:
    deletionPolicy: Retain
  recovery:
    namespaceMatch: Name
