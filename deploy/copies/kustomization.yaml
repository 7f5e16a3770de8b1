# Enables copies of PostgreSQL databases. Use it in a kustomization that sets neither `namespace` nor `namePrefix`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - namespace.yaml
patches:
  - target: { kind: Deployment, labelSelector: app.kubernetes.io/name=externaldatabase-operator }
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: { name: EDB_COPY_NAMESPACE, value: externaldatabase-operator-copies }
# kustomize does not follow a ServiceAccount that an inner overlay has moved.
replacements:
  - source: { kind: Deployment, name: externaldatabase-operator, fieldPath: metadata.namespace }
    targets:
      - select: { kind: RoleBinding, name: externaldatabase-operator-copies }
        fieldPaths: [subjects.0.namespace]
  - source: { kind: Deployment, name: externaldatabase-operator, fieldPath: spec.template.spec.serviceAccountName }
    targets:
      - select: { kind: RoleBinding, name: externaldatabase-operator-copies }
        fieldPaths: [subjects.0.name]
