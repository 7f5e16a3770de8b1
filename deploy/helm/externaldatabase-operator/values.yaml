# Values of the chart. values.schema.json says what each may be; helm refuses anything else.

image:
  repository: externaldatabase-operator
  # The chart's appVersion where it is empty.
  tag: ""
  # sha256:…; goes before the tag.
  digest: ""
  pullPolicy: ""
  # Names of Secrets with a registry's credentials.
  pullSecrets: []

# One works, the others stand by on the Lease.
replicas: 2

# The account that databases are made in which name no class: none (classes alone), simulated, http, postgres or aws-rds.
provider: none

# provider: http. A cloud that keeps to docs/cloud-api.md.
http:
  url: ""
  # A Secret that is there already, and which of its keys holds the token. No name: a cloud that asks for none.
  tokenSecret: { name: "", key: token }

# provider: postgres. Servers that are there already.
postgres:
  # A Secret that is there already; the key holds one postgres:// URL a line.
  serversSecret: { name: "", key: servers }
  # host:port of each of those servers: the process may reach no other.
  hosts: []

# provider: aws-rds. DB instances of Amazon RDS.
awsRds:
  region: ""
  # IRSA: the role that the pods' web identity takes on; annotates the ServiceAccount.
  roleArn: ""
  # EKS Pod Identity: lets the process reach the agent.
  podIdentity: false
  # Keys instead of an identity: a Secret that is there already; the key holds an AWS credentials file.
  credentialsSecret: { name: "", key: credentials }
  # Instead of the region's own endpoint.
  endpointUrl: ""
  # Of new instances, such as { instanceClass: db.t4g.micro, subnetGroup: databases }; docs/providers.md lists them.
  parameters: {}

# host:port of whatever else the process is to reach, such as the clouds of classes: ["rds.eu-west-1.amazonaws.com:443"].
# Deno refuses every host that is named neither here nor by the provider above.
allowNet: []
# Folders or files that it is to read, beside its own; for extraVolumes.
allowRead: []
# Names of Secrets of the release's namespace that classes name; the operator may read these and no other of that namespace.
classSecrets: []

# Namespaces to work in; empty: all. Its rights are bound in these alone; they have to be there already.
namespaces: []

# Where the operator may keep connection Secrets. all: wherever it works; named: in the namespaces below; none: nowhere.
connectionSecrets:
  scope: all
  namespaces: []

# Flags of the operator, named as docs/design.md lists them; null: the operator's own default.
operator:
  pollInterval: null
  cacheTtl: null
  concurrency: null
  rate: null
  callTimeout: null
  clusterId: null
  # How long a database must be missing before the operator replaces it with an empty one.
  missingGracePeriod: null
  # Lets every namespace adopt any ownerless database in the account of `provider`. Single-tenant clusters only.
  allowAdoption: null
  logFormat: null
  logLevel: null

# HTTPS for metrics, page and probes: a Secret of the type kubernetes.io/tls that is there already. Its certificate may rotate.
tls:
  secretName: ""

# Requires a Kubernetes token for the dashboard and metrics. Use it with tls.
# When disabled, metrics are open and the dashboard is reachable only by port-forward.
httpAuth:
  enabled: false

extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The CRDs are templates, so that helm upgrade upgrades them. keep: helm uninstall leaves them, and so every resource, in place.
crds:
  install: true
  keep: true

# Roles by which people who may view or edit a namespace may view or edit its databases.
access:
  create: true

admissionPolicies:
  # Limits the operator's Secret writes to connection Secrets.
  secrets: true
  # Refuses to delete a resource that has spec.deletionProtection: true.
  deletionProtection: true

serviceAccount:
  create: true
  # The release's own where it is empty.
  name: ""
  annotations: {}

resources:
  requests: { cpu: 100m, memory: 256Mi }
  limits: { memory: 1Gi }

# Yours to choose; system-cluster-critical is for what a cluster cannot run without.
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
# null: replicas on different nodes where that can be.
topologySpreadConstraints: null
terminationGracePeriodSeconds: 60
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "8080"
podLabels: {}

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

networkPolicy:
  enabled: false
  # Who may read the metrics.
  ingressFrom:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
  dns:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
      podSelector:
        matchLabels:
          k8s-app: kube-dns
  # The API server, at an address that each cluster has for itself, and clouds that speak HTTPS. Narrow it where you know them.
  apiServer:
    cidrs: ["0.0.0.0/0", "::/0"]
    ports: [443, 6443]
  # More rules, such as { to: [{ ipBlock: { cidr: 203.0.113.0/24 } }], ports: [{ port: 5432 }] }.
  egress: []

# Needs the CRDs of the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  # Such as { release: prometheus }.
  labels: {}
  # More of its endpoint, such as { tlsConfig: { serverName: … }, authorization: { … } }.
  endpoint: {}

nameOverride: ""
fullnameOverride: ""
