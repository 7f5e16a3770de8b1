namespace: externaldatabase-system
resources:
  - namespace.yaml
  - rbac.yaml
  - access.yaml
  - admission.yaml
  - deployment.yaml
  - service.yaml
labels:
  - pairs:
      app.kubernetes.io/name: externaldatabase-operator
      app.kubernetes.io/part-of: externaldatabase
images:
  - name: externaldatabase-operator
    newTag: 0.1.0
# Kustomize treats admission policies as namespaced. Transformers run after it has added the namespace.
transformers:
  - |
    apiVersion: builtin
    kind: PatchTransformer
    metadata: { name: cluster-scoped-policies }
    target: { group: admissionregistration.k8s.io }
    patch: |
      - { op: add, path: /metadata/namespace, value: none }
      - { op: remove, path: /metadata/namespace }
