# What people may do: whoever may view or edit a namespace may view or edit its external databases.
# status stays the operator's own.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-view
  labels:
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch]
  # Applies only through a ClusterRoleBinding. Tenants must not read classes: adoption grants list other tenants' database IDs.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-edit
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [create, update, patch, delete, deletecollection]
