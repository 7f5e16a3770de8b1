# Existing MySQL or MariaDB servers.
provider: mysql
mysql:
  serversSecret: { name: externaldatabase-servers }
  hosts: ["mysql.internal:3306"]
