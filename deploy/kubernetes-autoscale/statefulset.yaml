apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  # Or the next 'kubectl apply' would end pods that hold data.
  replicas: null
  template:
    spec:
      serviceAccountName: torc
      automountServiceAccountToken: true
      containers:
        - name: torc
          env:
            - name: TORC_AUTOSCALE_STATEFUL_SET
              value: torc
