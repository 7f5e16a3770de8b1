# Existing PostgreSQL servers.
provider: postgres
postgres:
  serversSecret: { name: externaldatabase-servers }
  hosts: ["db16.internal:5432", "db17.internal:5432"]
