# What the operator may do, and no more: it never creates, replaces or deletes a resource. Of Secrets it touches none but
# those that it owns; as RBAC cannot say that, their rights are a role of their own. Three roles, for the two that concern
# namespaces can be bound in named ones instead: components/secrets-by-namespace and namespaced/.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: externaldatabase-operator
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator
rules:
  # The classes of databases. The Secret that one names is bound apart: see docs/classes.md.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses/status]
    verbs: [patch]
  # Its own CRD: while that is being deleted, databases are kept.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [externaldatabases.crd.my.domain]
    verbs: [get]
  # The UID of kube-system names the cluster in the databases' tags.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
# The resources themselves, the finalizer on them, and Events about them.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator-resources
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch, patch]
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases/status]
    verbs: [patch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The UID and labels of a namespace identify its tenant. A RoleBinding grants this for its own namespace only.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator-resources
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator-resources
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
# The connection Secrets. Without it, or in a namespace in which it is not bound, a resource that asks for one is told so.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-operator-connections
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: externaldatabase-operator-connections
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: externaldatabase-operator-connections
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
---
# The Lease of the leader, in the operator's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: externaldatabase-operator-lease
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [externaldatabase-operator]
    verbs: [get, update, watch]
  # RBAC cannot name an object that does not exist yet.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: externaldatabase-operator-lease
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: externaldatabase-operator-lease
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
