{{/* The variables of the node's container. Commands that run through kubectl exec get them too. */}}
{{- define "torc.environment" -}}
{{- $secret := include "torc.secretName" . -}}
- name: POD_NAME
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- name: POD_NAMESPACE
  valueFrom:
    fieldRef: {fieldPath: metadata.namespace}
- name: FIRST_PODS
  value: {{ .Values.replicationFactor | quote }}
# Without a CPU limit, .NET would count the CPUs of the machine.
- name: DOTNET_PROCESSOR_COUNT
  valueFrom:
    resourceFieldRef: {resource: requests.cpu, divisor: "1"}
- name: POD_MILLICPUS
  valueFrom:
    resourceFieldRef: {resource: requests.cpu, divisor: 1m}
- name: POD_MEMORY_BYTES
  valueFrom:
    resourceFieldRef:
      resource: {{ dig "limits" "memory" "" .Values.resources | empty | ternary "requests" "limits" }}.memory
      divisor: "1"
- name: TMPDIR
  value: /tmp
- name: TORC_CONFIG
  value: /etc/torc/torc.conf
- name: TORC_CLUSTER_SECRET
  valueFrom:
    secretKeyRef: {name: {{ $secret }}, key: cluster-secret}
- name: TORC_CLUSTER_SECRET_PREVIOUS
  valueFrom:
    secretKeyRef: {name: {{ $secret }}, key: cluster-secret-previous, optional: true}
- name: TORC_REQUIREPASS
  valueFrom:
    secretKeyRef: {name: {{ $secret }}, key: password}
- name: TORC_REQUIREPASS_PREVIOUS
  valueFrom:
    secretKeyRef: {name: {{ $secret }}, key: password-previous, optional: true}
{{- if .Values.zones.enabled }}
- name: ZONE_FILE
  value: /run/zone/name
{{- end }}
{{- if .Values.tls.enabled }}
- name: TORC_TLS_MODE
  value: {{ .Values.tls.mode }}
- name: TORC_TLS_CERT_FILE
  value: /run/tls/tls.crt
- name: TORC_TLS_KEY_FILE
  value: /run/tls/tls.key
- name: TORC_TLS_CA_CERT_FILE
  value: /run/tls/ca.crt
{{- end }}
{{- with .Values.backup.s3.secretName }}
- name: TORC_BACKUP_S3_ACCESS_KEY
  valueFrom:
    secretKeyRef: {name: {{ . }}, key: access-key}
- name: TORC_BACKUP_S3_SECRET_KEY
  valueFrom:
    secretKeyRef: {name: {{ . }}, key: secret-key}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
