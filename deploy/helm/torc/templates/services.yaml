# Gives each pod a name, by which nodes and cluster clients reach it.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "torc.name" . }}-peers
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "torc.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the others, so they need its name before that.
  publishNotReadyAddresses: true
  selector:
    {{- include "torc.selector" . | nindent 4 }}
  ports:
    - name: peers
      port: 7379
    - name: cluster
      port: 16379
    - name: http
      port: 8379
---
# Routes clients to any node that is ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "torc.selector" . | nindent 4 }}
  ports:
    {{- range $name, $port := include "torc.clientPorts" . | fromYaml }}
    - name: {{ $name }}
      port: {{ $port }}
    {{- end }}
