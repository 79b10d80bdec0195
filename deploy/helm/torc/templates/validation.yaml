{{- /* The checks that values.schema.json cannot express, or cannot explain. This file renders no object. */}}
{{- $name := include "torc.name" . }}
{{- $values := .Values }}

{{- if not $values.image.repository }}
  {{- fail "image.repository is required. Build deploy/container/Dockerfile, and push the image to your registry." }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (cat "The name" $name "must start with a letter, and have no dots and at most 52 characters."
      "Choose another release name.") }}
{{- end }}
{{- if lt (int $values.replicas) (int $values.replicationFactor) }}
  {{- fail (cat "replicas is" $values.replicas "but must be at least replicationFactor, which is"
      $values.replicationFactor) }}
{{- end }}

{{- if and $values.tls.certManager.enabled (not (and $values.tls.enabled $values.tls.certManager.issuerRef.name)) }}
  {{- fail "tls.certManager.enabled requires tls.enabled and tls.certManager.issuerRef.name." }}
{{- end }}
{{- $destination := include "torc.backupDestination" . }}
{{- if and $values.backup.place (ne $destination (toString $values.backup.place)) }}
  {{- fail "backup.place is the old name of backup.destination, but has a different value. Remove backup.place." }}
{{- end }}
{{- $s3 := $values.backup.s3 }}
{{- if and (or $s3.secretName $s3.endpoint) (not (hasPrefix "s3://" $destination)) }}
  {{- fail "backup.s3 has no effect unless backup.destination is s3://BUCKET/PREFIX." }}
{{- end }}

{{- if and (hasPrefix "/" $destination) (not $values.extraVolumeMounts) }}
  {{- fail "backup.destination is a directory, so mount a volume that all pods share there, with extraVolumeMounts." }}
{{- end }}

{{- $secrets := list "requirepass" "requirepass-previous" "cluster-secret" "cluster-secret-previous"
    "backup-s3-access-key" "backup-s3-secret-key" }}
{{- $reserved := concat (include "torc.derivedSettings" . | fromYaml | keys) (list "port" "peer-port" "http-port"
    "cluster-port" "advertise" "first-nodes" "seeds" "tls-mode" "tls-cert-file" "tls-key-file" "tls-ca-cert-file"
    "tls-http" "tls-auth-http") }}
{{- if $destination }}
  {{- $reserved = append $reserved "backup-destination" }}
{{- end }}
{{- range $setting, $value := $values.settings }}
  {{- if has $setting $secrets }}
    {{- fail (printf "settings.%s would be stored in a ConfigMap. Use secretName or backup.s3.secretName." $setting) }}
  {{- else if or (has $setting $reserved) (and $values.zones.enabled (eq $setting "rack")) }}
    {{- fail (printf "settings.%s is set by the chart. Remove it, and see values.yaml for its options." $setting) }}
  {{- else if kindIs "bool" $value }}
    {{- fail (printf "settings.%s is a YAML boolean. Put on, off, yes or no in quotes." $setting) }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $size := get (.metadata.annotations | default dict) "torc/storage-size" }}
  {{- if and $size (ne $size $values.storage.size) }}
    {{- fail (cat "storage.size cannot change from" $size "to" $values.storage.size "in an existing StatefulSet."
        "Enlarge its volume claims, run 'kubectl delete statefulset" $name "--cascade=orphan', and upgrade again.") }}
  {{- end }}
  {{- $factor := get (.metadata.annotations | default dict) "torc/replication-factor" }}
  {{- if and $factor (ne $factor (toString $values.replicationFactor)) }}
    {{- fail (cat "replicationFactor must stay" $factor "because it names the pods that created the cluster."
        "Use 'torc replicas' to change the number of replicas.") }}
  {{- end }}
  {{- /* A node that has left the cluster is not ready, so a ready pod is still a member. */}}
  {{- range untilStep (include "torc.replicas" $ | atoi) (int .spec.replicas) 1 }}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name .) }}
    {{- range dig "status" "conditions" list $pod }}
      {{- if and (eq .type "Ready") (eq .status "True") }}
        {{- fail (cat "This upgrade would stop" $pod.metadata.name "while it holds data."
            "Raise replicas, or run 'torc leave' for its node first.") }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
