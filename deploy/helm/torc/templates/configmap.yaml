apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
data:
  {{- include "torc.files" . | nindent 2 }}
