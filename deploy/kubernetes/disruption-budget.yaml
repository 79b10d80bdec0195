# While machines are drained, at most one replica of a key is unavailable.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: torc
