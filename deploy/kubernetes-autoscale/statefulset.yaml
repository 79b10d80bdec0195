apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  # Or the next 'kubectl apply' would end pods that hold data.
  replicas: null
  template:
    metadata:
      annotations:
        # For ../kubernetes/scale-guard.yaml: the pods own the replica count.
        torc/autoscaled: "true"
    spec:
      serviceAccountName: torc
      automountServiceAccountToken: true
      containers:
        - name: torc
          env:
            - name: TORC_AUTOSCALE_STATEFUL_SET
              value: torc
