{{- if .Values.tls.certManager.enabled }}
{{- $name := include "torc.name" . }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
spec:
  secretName: {{ include "torc.tlsSecretName" . }}
  issuerRef:
    {{- toYaml .Values.tls.certManager.issuerRef | nindent 4 }}
  commonName: {{ $name }}
  privateKey:
    algorithm: ECDSA
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - "*.{{ $name }}-peers.{{ .Release.Namespace }}.svc"
    # This name and the address below are for commands that run through kubectl exec.
    - localhost
  ipAddresses: [127.0.0.1]
{{- end }}
