# Draining machines takes at most one copy of a key away.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: torc
