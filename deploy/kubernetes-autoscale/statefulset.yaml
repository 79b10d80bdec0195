apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  # The count is left unset, because otherwise the next 'kubectl apply' would reset it and stop pods that hold data.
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
