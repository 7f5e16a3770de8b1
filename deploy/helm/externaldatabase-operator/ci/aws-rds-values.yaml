# For classes of Amazon RDS in one region, with an IAM role for the ServiceAccount.
allowNet:
  - rds.eu-west-1.amazonaws.com:443
  - sts.eu-west-1.amazonaws.com:443
awsRds:
  roleArn: arn:aws:iam::111122223333:role/externaldatabase-operator
