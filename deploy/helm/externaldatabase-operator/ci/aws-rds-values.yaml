# Amazon RDS with an IAM role for the ServiceAccount.
provider: aws-rds
awsRds:
  region: eu-west-1
  roleArn: arn:aws:iam::111122223333:role/externaldatabase-operator
  parameters: { instanceClass: db.t4g.micro, subnetGroup: databases }
