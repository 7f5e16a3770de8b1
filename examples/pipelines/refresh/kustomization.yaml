# Refreshes staging every night. See docs/tasks/developer/pipelines.md#refresh-staging-every-night.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [rbac.yaml, cronjob.yaml]
configMapGenerator:
  - name: orders-refresh
    files: [refresh.sh, incoming.yaml, scrub.sql]
