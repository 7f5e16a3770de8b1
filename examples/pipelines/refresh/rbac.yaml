apiVersion: v1
kind: ServiceAccount
metadata:
  name: orders-refresh
---
# Production's database has another name, so this Role could not change it even in production's namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: orders-refresh
rules:
  # Kubernetes cannot limit create to a name. `kubectl edb restore` lists the namespace to find the copy.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [create, list]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    resourceNames: [orders-staging]
    verbs: [get, watch, patch]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    resourceNames: [orders-staging-incoming]
    verbs: [get, watch, patch, delete]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [orders-staging-incoming-connection]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: orders-refresh
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-refresh }
subjects:
  - { kind: ServiceAccount, name: orders-refresh }
