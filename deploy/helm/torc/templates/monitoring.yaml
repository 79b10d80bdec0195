{{- $name := include "torc.name" . }}
{{- if .Values.monitoring.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "torc.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: {{ .Values.monitoring.podMonitor.interval }}
      relabelings:
        # The alert rules expect one job per cluster, with a name that begins with "torc".
        - targetLabel: job
          replacement: torc/{{ .Release.Namespace }}/{{ $name }}
        - targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
      {{- if and .Values.tls.enabled (eq .Values.tls.mode "required") }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "torc.tlsSecretName" . }}, key: ca.crt}
      {{- end }}
      {{- with .Values.monitoring.podMonitor.basicAuthSecretName }}
      basicAuth:
        username: {name: {{ . }}, key: username}
        password: {name: {{ . }}, key: password}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- /* A copy of deploy/prometheus/alerts.yml, because a chart cannot read files outside its folder. */}}
  {{- .Files.Get "files/alerts.yml" | nindent 2 }}
{{- end }}
