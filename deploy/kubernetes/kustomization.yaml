# docs/operations/kubernetes.md says how to use it. The Secret "torc" is yours to make.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rollout-guard.yaml
  - scale-guard.yaml
  - services.yaml
  - statefulset.yaml
  - disruption-budget.yaml
configMapGenerator:
  # Its name ends in a hash of the files, so a changed setting restarts one pod after the other.
  # No other object may have its name: kustomize would add the hash to the resourceNames of a Role, too.
  - name: torc-settings
    files:
      - torc.conf
      - start.sh
images:
  - name: torc
    newName: registry.example/torc
    newTag: 0.1.0
