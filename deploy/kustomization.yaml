# Makes this folder a kustomize base. See docs/install.md.
resources:
  - install.yaml
