{{- $name := include "torc.name" . }}
{{- $image := printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- $scheme := and .Values.tls.enabled (eq .Values.tls.mode "required") | ternary "HTTPS" "HTTP" }}
{{- $restricted := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true
    "capabilities" (dict "drop" (list "ALL")) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "torc.metadata" . | nindent 2 }}
  annotations:
    torc/storage-size: {{ .Values.storage.size }}
    torc/replication-factor: {{ .Values.replicationFactor | quote }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ include "torc.replicas" . }}
  # A pod becomes ready only after it has reached the others, so they must not wait for it.
  podManagementPolicy: Parallel
  updateStrategy:
    {{- if .Values.rolloutGuard.enabled }}
    type: RollingUpdate
    # With an explicit partition, a pod that you delete during a paused rollout gets the new template.
    rollingUpdate:
      partition: 0
    {{- else }}
    type: OnDelete
    {{- end }}
  minReadySeconds: 5
  selector:
    matchLabels:
      {{- include "torc.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "torc.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "torc.files" . | sha256sum }}
        {{- if .Values.autoscaling.enabled }}
        # For scale-guard.yaml: the pods own the replica count.
        torc/autoscaled: "true"
        {{- end }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ or .Values.autoscaling.enabled .Values.selfHealing.enabled }}
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        {{- include "torc.podSecurityContext" . | nindent 8 }}
      {{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- if .Values.onePodPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "torc.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "torc.selector" . | nindent 14 }}
        {{- if .Values.zones.enabled }}
        - maxSkew: 1
          minDomains: {{ .Values.zones.minimum }}
          topologyKey: {{ .Values.zones.label }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- include "torc.selector" . | nindent 14 }}
        {{- end }}
      {{- if .Values.zones.enabled }}
      initContainers:
        - name: read-zone
          image: {{ $image | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, /etc/torc/read-zone.sh]
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
            - name: ZONE_LABEL
              value: {{ .Values.zones.label }}
            - name: ZONE_FILE
              value: /run/zone/name
            - name: CREDENTIALS
              value: /run/credentials
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson $restricted }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: config, mountPath: /etc/torc}
            - {name: zone, mountPath: /run/zone}
            - {name: credentials, mountPath: /run/credentials}
      {{- end }}
      containers:
        - name: torc
          image: {{ $image | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/bin/sh, /etc/torc/start.sh]
          env:
            {{- include "torc.environment" . | nindent 12 }}
          ports:
            - {name: peers, containerPort: 7379}
            {{- range $name, $port := include "torc.clientPorts" . | fromYaml }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
            {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # Not /readyz, because Kubernetes would restart a node that is only waiting for the others.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          securityContext: {{ toJson $restricted }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/torc}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.zones.enabled }}
            - {name: zone, mountPath: /run/zone, readOnly: true}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /run/tls}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: tmp
          {{- .Values.storage.scratch | default (dict "emptyDir" dict) | toYaml | nindent 10 }}
        {{- if .Values.zones.enabled }}
        - name: zone
          emptyDir: {}
        # Only the init container mounts this token.
        - name: credentials
          projected:
            sources:
              - serviceAccountToken: {path: token, expirationSeconds: 600}
              - configMap: {name: kube-root-ca.crt}
        {{- end }}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "torc.tlsSecretName" . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
