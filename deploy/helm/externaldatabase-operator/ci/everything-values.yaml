# Sets the optional values, for tests.
image:
  repository: registry.example:5000/team/externaldatabase-operator
  digest: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  pullPolicy: IfNotPresent
  pullSecrets: [registry]
replicas: 3
provider: http
http:
  url: https://cloud.example
  tokenSecret: { name: cloud-token, key: file }
awsRds: { podIdentity: true }
allowNet: ["db.cloud.example:443", "[2001:db8::1]:5432"]
allowRead: [/etc/more]
classSecrets: [class-a]
connectionSecrets: { scope: named, namespaces: [team-a] }
operator:
  pollInterval: 1m
  cacheTtl: 10m
  concurrency: 16
  rate: 12.5
  callTimeout: 45s
  clusterId: production
  missingGracePeriod: 15m
  logFormat: text
  logLevel: debug
tls: { secretName: externaldatabase-operator-tls }
dashboard: { enabled: false }
httpAuth: { enabled: true }
extraArgs: ["--operator-namespace=credentials"]
extraEnv: [{ name: AWS_CA_BUNDLE, value: /etc/more/ca.pem }]
extraVolumes: [{ name: more, configMap: { name: more } }]
extraVolumeMounts: [{ name: more, mountPath: /etc/more, readOnly: true }]
sidecars:
  - name: proxy
    image: registry.example:5000/team/proxy:1
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
runAsUser: 1000680000
jobs:
  image: "registry.example.com/postgres:{major}"
  pullSecrets: [registry]
  priorityClassName: system-cluster-critical
  nodeSelector: { pool: batch, kubernetes.io/os: linux }
  tolerations: [{ key: batch, operator: Exists }]
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms: [{ matchExpressions: [{ key: zone, operator: In, values: [a] }] }]
  podLabels: { team: platform }
  podAnnotations: { example.com/owner: platform }
  resources: { requests: { cpu: "1", memory: 2Gi }, limits: { cpu: "2", memory: 2Gi } }
crds: { keep: false }
serviceAccount: { annotations: { example.com/owner: platform } }
resources: { requests: { cpu: 50m, memory: 128Mi } }
priorityClassName: system-cluster-critical
nodeSelector: { pool: system }
tolerations: [{ key: dedicated, operator: Exists, effect: NoSchedule }]
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: topology.kubernetes.io/zone
        labelSelector: { matchLabels: { app: externaldatabase-operator } }
topologySpreadConstraints: []
terminationGracePeriodSeconds: 90
podAnnotations: {}
podLabels: { team: platform }
commonLabels: { cost-center: "42" }
podDisruptionBudget: { maxUnavailable: 50% }
networkPolicy:
  enabled: true
  apiServer: { cidrs: ["10.0.0.1/32"], ports: [443] }
  egress:
    - to: [{ ipBlock: { cidr: 203.0.113.0/24 } }]
      ports: [{ port: 5432 }]
serviceMonitor: { enabled: true, interval: 15s, labels: { release: prometheus }, endpoint: { tlsConfig: { insecureSkipVerify: true } } }
prometheusRule: { enabled: true, labels: { release: prometheus } }
grafanaDashboard: { enabled: true }
