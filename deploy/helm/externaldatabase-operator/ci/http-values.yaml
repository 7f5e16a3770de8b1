# A service that implements docs/cloud-api.md.
provider: http
http:
  url: https://cloud.example
  tokenSecret: { name: externaldatabase-cloud }
