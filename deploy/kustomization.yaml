# Makes this folder a kustomize base. See docs/install.md.
resources:
  - install.yaml
# An overlay that sets `namespace` would move the copy Jobs next to the operator's Secrets.
# The base therefore leaves their namespace out, and the component in copies/ adds it.
patches:
  - target: { labelSelector: app.kubernetes.io/component=copies }
    patch: |
      { $patch: delete, apiVersion: v1, kind: Any, metadata: { name: any } }
  - patch: |
      apiVersion: apps/v1
      kind: Deployment
      metadata: { name: externaldatabase-operator, namespace: externaldatabase-system }
      spec:
        template:
          spec:
            containers:
              - name: operator
                env:
                  - { name: EDB_COPY_NAMESPACE, $patch: delete }
