{{- define "torc.name" -}}
{{ ternary .Release.Name (printf "%s-torc" .Release.Name) (contains "torc" .Release.Name) }}
{{- end }}

{{/* For objects outside the namespace. A namespace cannot contain a dot, so two releases never get the same name. */}}
{{- define "torc.globalName" -}}
{{ include "torc.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{- define "torc.selector" -}}
app.kubernetes.io/name: torc
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "torc.labels" -}}
{{ include "torc.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{- define "torc.metadata" -}}
name: {{ include "torc.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "torc.labels" . | nindent 2 }}
{{- end }}

{{- define "torc.globalMetadata" -}}
name: {{ include "torc.globalName" . }}
labels:
  {{- include "torc.labels" . | nindent 2 }}
{{- end }}

{{- define "torc.secretName" -}}
{{ .Values.secretName | default (include "torc.name" .) }}
{{- end }}

{{- define "torc.tlsSecretName" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "torc.name" .)) }}
{{- end }}

{{/* With --reuse-values, a release of an older chart has no podSecurityContext, and keeps its IDs. */}}
{{- define "torc.podSecurityContext" -}}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch"
    "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $ids := dict "runAsUser" 1654 "runAsGroup" 1654 "fsGroup" 1654 }}
{{- range $field, $value := hasKey .Values "podSecurityContext" | ternary .Values.podSecurityContext $ids }}
  {{- if not (kindIs "invalid" $value) }}
    {{- $_ := set $context $field $value }}
  {{- end }}
{{- end }}
{{- toYaml $context }}
{{- end }}

{{/* The ports for clients, by name. */}}
{{- define "torc.clientPorts" -}}
redis: 6379
cluster: 16379
http: 8379
{{- range $name := list "memcached" "sentinel" "sql" }}
{{- with get $.Values.settings (printf "%s-port" $name) | int }}
{{ $name }}: {{ . }}
{{- end }}
{{- end }}
{{- with get $.Values.settings "sentinel-replica-port" | int }}
replica: {{ . }}
{{- end }}
{{- end }}

{{/*
With autoscaling, an upgrade keeps the current count. Leaving the field out would not do, because Kubernetes would then
use its default of 1. While the StatefulSet is deleted to enlarge its volumes, its pods show the count.
*/}}
{{- define "torc.replicas" -}}
{{- $name := include "torc.name" . }}
{{- $count := int .Values.replicas }}
{{- if .Values.autoscaling.enabled }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
    {{- $count = .spec.replicas }}
  {{- else }}
    {{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
      {{- if regexMatch (printf "^%s-[0-9]+$" $name) .metadata.name }}
        {{- $count = max $count (.metadata.name | splitList "-" | last | atoi | add1) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $count }}
{{- end }}
