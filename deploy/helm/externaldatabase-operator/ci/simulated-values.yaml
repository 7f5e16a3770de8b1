# An in-memory provider for trials. Its databases are lost when the pod restarts.
provider: simulated
replicas: 1
podDisruptionBudget: { enabled: false }
