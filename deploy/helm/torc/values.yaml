# docs/operations/kubernetes.md explains how to install and operate the chart.

image:
  # Required. No image is published: build deploy/container/Dockerfile and push it to your registry.
  repository: ""
  # Empty uses the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # For example [{name: my-registry}].
  pullSecrets: []

# Number of pods. Before you lower it, run "torc leave" for the nodes in the last pods.
# With autoscaling, it applies only to the installation.
replicas: 3

# Number of replicas of each key. That many pods create the cluster, and any others wait for "torc join".
# Keep this value after the installation, and use "torc replicas" to change the number of replicas.
replicationFactor: 3

# An existing Secret with the keys cluster-secret and password. Empty uses the name of the StatefulSet.
# During a rotation, it also has cluster-secret-previous and password-previous.
secretName: ""

# Further lines of torc.conf, for example {maxmemory-policy: allkeys-lru, sql-port: 5432}.
settings: {}

# A node derives its threads, shards, CPU budget and backup rate from the CPU request. Its maxmemory is 75% of the
# memory limit, or of the request if you remove the limit. Entries in "settings" override these values.
resources:
  requests:
    cpu: "1"
    memory: 2Gi
  limits:
    memory: 2Gi

storage:
  # To change it later, follow "Enlarging the volumes" in the guide.
  size: 20Gi
  # Empty uses the default class. With zones, choose one with volumeBindingMode: WaitForFirstConsumer.
  className: ""
  # The volume source for /tmp, in which "torc restore" unpacks a backup. Empty uses an emptyDir.
  scratch: {}

zones:
  # Spreads the pods evenly over zones, and sets each node's rack to its zone, so that the replicas of a key are in
  # different zones. If a node starts in another zone, replicas are moved to match. It creates a ClusterRole.
  enabled: false
  # The label of a Kubernetes Node that names its zone.
  label: topology.kubernetes.io/zone
  # Pods stay pending rather than crowd into fewer zones than this.
  minimum: 3

# With false, pods prefer separate machines, but may share one.
onePodPerMachine: false

rolloutGuard:
  # Creates cluster-wide admission policies that pause a rollout while a pod is down, and refuse a replica count that
  # would stop a member. If you may not create them, set this to false: the StatefulSet then uses OnDelete, and you
  # replace the pods by evicting them.
  enabled: true

tls:
  # TLS for clients, peers and HTTP.
  enabled: false
  # Use optional while you move a running cluster to TLS.
  mode: required
  # A Secret with tls.crt, tls.key and ca.crt. Empty uses NAME-tls. The certificate needs the usages serverAuth and
  # clientAuth, and the names NAME.NAMESPACE.svc, *.NAME-peers.NAMESPACE.svc, localhost and 127.0.0.1.
  secretName: ""
  certManager:
    # Has cert-manager fill the Secret. The issuer must provide ca.crt, as a CA issuer does.
    enabled: false
    issuerRef:
      name: ""
      kind: Issuer

backup:
  # s3://BUCKET/PREFIX, or a shared directory that you mount with extraVolumes. Empty disables backups.
  destination: ""
  s3:
    region: us-east-1
    # Empty uses AWS.
    endpoint: ""
    # A Secret with the keys access-key and secret-key. Empty uses the pod's role: see serviceAccount.annotations.
    secretName: ""

autoscaling:
  # Lets the cluster change its replica count after "torc autoscale on". The pods may then delete any volume claim in
  # the namespace.
  enabled: false

selfHealing:
  # Gives a pod a new volume when the machine with its local volume is gone. The pods may then delete any pod and
  # volume claim in the namespace. It creates a ClusterRole.
  enabled: false
  # After this time, the machine's Node must also stay missing for settings.self-heal-volume-grace-seconds.
  afterSeconds: 600

monitoring:
  # Both objects need the Prometheus Operator.
  podMonitor:
    enabled: false
    interval: 15s
    # A Secret with the keys username and password, if the cluster has ACL users.
    basicAuthSecretName: ""
  # The rules cover every Torc cluster that a Prometheus scrapes, so enable them in one release only.
  prometheusRule:
    enabled: false
  # The labels by which your Prometheus selects these objects.
  labels: {}

networkPolicy:
  # Restricts the peer port to Torc's own pods, and the other ports to the sources below.
  enabled: false
  # Who may use the client ports and HTTP. The default is every pod in the namespace.
  clients:
    - podSelector: {}
  # Who else may use HTTP, for example [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}].
  monitoring: []

serviceAccount:
  # For example {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/torc-backups"}.
  annotations: {}

# Added to runAsNonRoot, fsGroupChangePolicy and seccompProfile, which it can also override.
# On OpenShift, set each of the three IDs to null, so that the platform assigns them.
podSecurityContext:
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654

# These are passed to the pods as they are.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
