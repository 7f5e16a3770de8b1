# Helm values for docs/quickstart.md. The operator can connect only to database servers that are listed here.
allowNet:
  - trial-postgres.externaldatabase-system.svc:5432
