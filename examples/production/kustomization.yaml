# Keeps kubectl -k and GitOps tools from reading values.yaml as a manifest.
#
# List only classes here. Flux applies nothing else of a Kustomization until its classes are healthy, so database.yaml
# belongs with your application. See docs/tasks/developer/gitops.md#give-classes-their-own-kustomization-in-flux.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [class.yaml]
