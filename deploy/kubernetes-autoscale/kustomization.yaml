# The cluster of ../kubernetes, which may change its own replicas: docs/operations/scaling.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
  - role.yaml
patches:
  - path: statefulset.yaml
