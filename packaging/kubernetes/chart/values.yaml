# The number of servers; use an odd number. If it changes, the members follow.
replicas: 3

image:
  repository: zabkeeper
  tag: "" # empty for the chart's appVersion
  pullPolicy: IfNotPresent

# For a private registry, such as [{name: my-registry}].
imagePullSecrets: []

# The domain of the Kubernetes cluster, from the kubelet's --cluster-domain.
clusterDomain: cluster.local

# Additional lines of TOML for /etc/zabkeeper/server.toml, such as four_letter_words = ["*"]. When they
# change, Kubernetes restarts the servers one after the other.
settings: ""

# Kubernetes refuses to change these for a StatefulSet that exists. To grow the volumes, edit their PersistentVolumeClaims.
storage:
  size: 10Gi
  className: "" # empty for the Kubernetes cluster's default

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

# The name of a secret with the files that 'zabkeeper cert' created. Enables TLS for clients and
# between servers.
tls:
  secret: ""

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s

# The user and group ID of the servers, or "auto" if the platform chooses it, as OpenShift does.
user: 1000

# Variables of the servers' containers, such as the credentials of a store for backups.
env: []
envFrom: []

# ScheduleAnyway prefers to spread the servers evenly over the zones. DoNotSchedule insists on it, and needs nodes with a zone.
zoneSpread: ScheduleAnyway

nodeSelector: {}
tolerations: []
