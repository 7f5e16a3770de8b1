apiVersion: v2
name: externaldatabase-operator
description: Provisions external databases and keeps them in sync with ExternalDatabase resources
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"
keywords: [database, operator, postgres, mysql, rds]
