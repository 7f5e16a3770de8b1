# Can reach only the hosts of an http and an aws-rds class, and can read only their Secrets.
allowNet:
  - db.cloud.example:443
  - rds.eu-west-1.amazonaws.com:443
  - sts.eu-west-1.amazonaws.com:443
classSecrets: [class-standard, class-production]
connectionSecrets: { scope: none }
