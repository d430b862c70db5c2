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

# Additional lines of TOML for /etc/zabkeeper/server.toml, such as four_letter_words = ["*"]. They override the chart's
# own. When they change, Kubernetes restarts the servers one after the other.
settings: ""

# The name of a secret with further settings, such as passwords, under the key server.toml. After you have changed it,
# run 'kubectl rollout restart'.
settingsSecret: ""

# The text of a file of access rules, which say who may use which subtree; see docs/operate/sharing.md. When it changes,
# Kubernetes restarts the servers one after the other. The settings must then have no access_file.
accessRules: ""

# Kubernetes refuses to change these for a StatefulSet that exists. To grow the volumes, edit their PersistentVolumeClaims.
storage:
  size: 10Gi
  className: "" # empty for the Kubernetes cluster's default

resources:
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}

# Either of these enables TLS for clients and between servers.
tls:
  # The name of a secret with ca.pem and server-N.pem from 'zabkeeper cert', or with ca.crt, tls.crt and tls.key.
  secret: ""
  # Lets cert-manager issue and renew the servers' certificate. The issuer must provide ca.crt.
  certificate:
    enabled: false
    issuerRef: {} # such as {name: my-ca, kind: ClusterIssuer}
    dnsNames: [] # besides those of the services and pods

# Lets only servers and backups reach the ports between the servers.
networkPolicy:
  # Without TLS, any pod could otherwise pose as a server. So with required logins or access rules, you must choose true or false.
  enabled: null
  # Who may reach the port for clients, and the one for metrics, such as [{podSelector: {matchLabels: {app: kafka}}}].
  # An empty list allows everyone.
  clients: []
  metrics: []

# A CronJob that makes backups in a pod of its own.
backup:
  enabled: false
  schedule: "0 * * * *"
  keep: 48 # 0 keeps all
  # Where the backups go: s3://BUCKET/PREFIX, or an existing PersistentVolumeClaim, which is mounted at /backups.
  destination: ""
  claim: ""
  # For the credentials of the store, and the super user's login, which a restore needs.
  env: []
  envFrom: []
  serviceAccountName: ""
  resources: {} # empty for those of the servers
  podLabels: {}
  podAnnotations: {}
  # Further volumes of its pods, such as one with the CA of the store.
  extraVolumes: []
  extraVolumeMounts: []

# What 'kubectl create job --from cronjob/RELEASE-restore' restores. Its pod is like that of a backup. It never starts by itself.
restore:
  from: "" # one backup, such as /backups/2026-01-31T04-00-00Z; empty for the newest
  flags: [] # of 'zabkeeper backup restore', such as [--replace]
  deadlineSeconds: 900 # Kubernetes ends the job this long after it was made, whether or not it has begun

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  labels: {}

# The user and group ID of the servers, or "auto" if the platform chooses it, as OpenShift does.
user: 1000

# Variables of the servers' containers.
env: []
envFrom: []

# ScheduleAnyway prefers to spread the servers evenly over the zones. DoNotSchedule insists on it, and needs nodes with a zone.
zoneSpread: ScheduleAnyway

nodeSelector: {}
tolerations: []
priorityClassName: ""

# For all objects and pods.
commonLabels: {}
commonAnnotations: {}

# For the servers' pods.
podLabels: {}
podAnnotations: {}

# For the service that clients use.
service:
  annotations: {}

# Further volumes of the servers' pods, and where to mount them.
extraVolumes: []
extraVolumeMounts: []
