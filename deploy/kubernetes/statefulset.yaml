apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  serviceName: torc-peers
  replicas: 3
  # A pod becomes ready only after it has reached the others, so they must not wait for it.
  podManagementPolicy: Parallel
  # rollout-guard.yaml pauses a rollout while a pod is down.
  updateStrategy:
    type: RollingUpdate
    # With an explicit partition, a pod that you delete during a paused rollout gets the new template.
    rollingUpdate:
      partition: 0
  minReadySeconds: 5
  selector:
    matchLabels:
      app: torc
  template:
    metadata:
      labels:
        app: torc
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8379"
    spec:
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        # On OpenShift, remove these three IDs, so that the platform assigns them.
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: torc
      containers:
        - name: torc
          image: torc
          command: [/bin/sh, /etc/torc/start.sh]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            # The number of pods that create the cluster. Any others wait for "torc join".
            - name: FIRST_PODS
              value: "3"
            # Without a CPU limit, .NET would count the CPUs of the machine.
            - name: DOTNET_PROCESSOR_COUNT
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
            - name: POD_MILLICPUS
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
                  divisor: 1m
            # If you remove the memory limit, use requests.memory here, or the pod gets the machine's memory.
            - name: POD_MEMORY_BYTES
              valueFrom:
                resourceFieldRef:
                  resource: limits.memory
            - name: TMPDIR
              value: /tmp
            - name: TORC_CONFIG
              value: /etc/torc/torc.conf
            - name: TORC_CLUSTER_SECRET
              valueFrom:
                secretKeyRef:
                  name: torc
                  key: cluster-secret
            - name: TORC_REQUIREPASS
              valueFrom:
                secretKeyRef:
                  name: torc
                  key: password
            # These two keys exist only during a rotation.
            - name: TORC_CLUSTER_SECRET_PREVIOUS
              valueFrom:
                secretKeyRef:
                  name: torc
                  key: cluster-secret-previous
                  optional: true
            - name: TORC_REQUIREPASS_PREVIOUS
              valueFrom:
                secretKeyRef:
                  name: torc
                  key: password-previous
                  optional: true
          ports:
            - name: redis
              containerPort: 6379
            - name: cluster
              containerPort: 16379
            - name: peers
              containerPort: 7379
            - name: http
              containerPort: 8379
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # Not /readyz, because Kubernetes would restart a node that is only waiting for the others.
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: config
              mountPath: /etc/torc
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: config
          configMap:
            name: torc-settings
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
