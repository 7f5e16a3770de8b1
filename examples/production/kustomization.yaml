# Keeps kubectl -k and GitOps tools from reading values.yaml as a manifest.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [class.yaml, database.yaml]
