apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  serviceName: torc-peers
  replicas: 3
  # The first pod is ready when it has met the others, so they cannot wait for it.
  podManagementPolicy: Parallel
  # One pod after the other, each when the one before has answered /readyz for five seconds.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  selector:
    matchLabels:
      app: torc
  template:
    metadata:
      labels:
        app: torc
    spec:
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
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
          # The others know a node by the name of its pod: the address changes with each restart.
          command: ["/bin/sh", "-c"]
          args:
            - |
              domain=torc-peers.$POD_NAMESPACE.svc
              first=torc-0.$domain:7379,torc-1.$domain:7379,torc-2.$domain:7379
              case $POD_NAME in
                torc-0 | torc-1 | torc-2) set -- --first-nodes "$first" ;;
                *) set -- --seeds "$first" ;;
              esac
              exec torc serve --config /etc/torc/torc.conf --advertise "$POD_NAME.$domain" "$@"
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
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
          # Never /readyz: a node that waits for others would be restarted for it.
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
