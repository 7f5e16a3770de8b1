# Generated from the Helm chart by `deno task generate`. Do not edit.
---
# The Jobs that copy databases run here. Whoever can create a Job can use every Secret and ServiceAccount
# of its namespace, so this one holds nothing else.
apiVersion: v1
kind: Namespace
metadata:
  name: externaldatabase-operator-copies
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app.kubernetes.io/component: copies
    pod-security.kubernetes.io/enforce: restricted
  annotations:
    # A reinstallation would fail while the namespace is terminating.
    helm.sh/resource-policy: keep
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: deny-ingress
  namespace: externaldatabase-operator-copies
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app.kubernetes.io/component: copies
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
# The identity of the Jobs' pods. It has no permissions.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: externaldatabase-copy
  namespace: externaldatabase-operator-copies
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app.kubernetes.io/component: copies
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: externaldatabase-operator-copies
  namespace: externaldatabase-operator-copies
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app.kubernetes.io/component: copies
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, delete]
  # The garbage collector deletes each Secret with its Job.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  # The pod and the Events tell why a Job is pending or has failed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: externaldatabase-operator-copies
  namespace: externaldatabase-operator-copies
  labels:
    app.kubernetes.io/name: externaldatabase-operator
    app.kubernetes.io/part-of: externaldatabase
    app.kubernetes.io/component: copies
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: externaldatabase-operator-copies
subjects:
  - kind: ServiceAccount
    name: externaldatabase-operator
    namespace: externaldatabase-system
