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
