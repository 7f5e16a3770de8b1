# Uses the classes in examples/classes.yaml, and can read only the Secrets they reference.
allowNet:
  - db.cloud.example:443
  - rds.eu-west-1.amazonaws.com:443
  - sts.eu-west-1.amazonaws.com:443
classSecrets: [class-standard, class-production]
connectionSecrets: { scope: none }
