{{/* backup.place is the old name of backup.destination. */}}
{{- define "torc.backupDestination" -}}
{{ .Values.backup.destination | default .Values.backup.place | default "" }}
{{- end }}

{{/* The settings that follow from other values, under the names that images of every version accept. */}}
{{- define "torc.derivedSettings" -}}
bind: "0.0.0.0 -::*"
data: /data
replication-factor: {{ .Values.replicationFactor }}
{{- $destination := include "torc.backupDestination" . }}
{{- with .Values.backup }}
{{- if $destination }}
backup-place: {{ $destination | quote }}
{{- end }}
{{- if hasPrefix "s3://" $destination }}
backup-s3-region: {{ .s3.region | quote }}
backup-s3-credentials: {{ empty .s3.secretName | ternary "aws" "settings" }}
{{- with .s3.endpoint }}
backup-s3-endpoint: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.autoscaling.enabled }}
autoscale-stateful-set: {{ include "torc.name" . }}
{{- end }}
{{- if .Values.selfHealing.enabled }}
self-heal-stateful-set: {{ include "torc.name" . }}
self-heal-after-seconds: {{ int .Values.selfHealing.afterSeconds }}
{{- end }}
{{- end }}

{{/* Helm reads numbers as floats, and would print a large one with an exponent. */}}
{{- define "torc.conf" -}}
{{- range $name, $value := merge (include "torc.derivedSettings" . | fromYaml) .Values.settings }}
{{- if kindIs "string" $value }}
{{ $name }} = {{ quote $value }}
{{- else }}
{{ $name }} = {{ int64 $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "torc.files" -}}
torc.conf: |
  {{- include "torc.conf" . | trim | nindent 2 }}
{{ (.Files.Glob "files/*.sh").AsConfig }}
{{- end }}
