# Extends ../kubernetes so that the cluster can change its own replica count. See docs/operations/scaling.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../kubernetes
  - role.yaml
patches:
  - path: statefulset.yaml
