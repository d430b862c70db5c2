# Generated from the chart beside this file by 'make manifests'.
---
# Source: zabkeeper/templates/disruption.yaml
# Lets Kubernetes drain only one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: zabkeeper
      app.kubernetes.io/instance: zabkeeper
---
# Source: zabkeeper/templates/account.yaml
# The servers may read the number of replicas, and keep the token for backups in one secret.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
---
# Source: zabkeeper/templates/token.yaml
# The first server writes the key 'token', with which a backup may copy the data. It is not rendered, so upgrades keep it.
apiVersion: v1
kind: Secret
metadata:
  name: zabkeeper-backup-token
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
---
# Source: zabkeeper/templates/configmap.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
data:
  # The first servers. Each finds its own row by its host name. Later pods need no row.
  nodes.txt: |
    1 zabkeeper-0.zabkeeper-servers.default.svc.cluster.local 3888 2888 2181
    2 zabkeeper-1.zabkeeper-servers.default.svc.cluster.local 3888 2888 2181
    3 zabkeeper-2.zabkeeper-servers.default.svc.cluster.local 3888 2888 2181
  server.toml: |
    nodes = "nodes.txt"
    data = "/data/zabkeeper"
    client_address = ":2181"
    http_address = ":7000"
    listen_on_all = true
    stateful_set = "zabkeeper" # the members follow its number of replicas
    max_client_connections = 0 # behind a sidecar or a load balancer, all clients have one address
---
# Source: zabkeeper/templates/account.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    resourceNames: [zabkeeper]
    verbs: [get]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [zabkeeper-backup-token]
    verbs: [get, patch]
---
# Source: zabkeeper/templates/account.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: zabkeeper}
subjects:
  - {kind: ServiceAccount, name: zabkeeper, namespace: default}
---
# Source: zabkeeper/templates/services.yaml
# The address for clients.
apiVersion: v1
kind: Service
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
spec:
  selector:
    app.kubernetes.io/name: zabkeeper
    app.kubernetes.io/instance: zabkeeper
  ports:
    - {name: client, port: 2181, targetPort: client}
---
# Source: zabkeeper/templates/services.yaml
# Host names for the individual servers, used by the servers and by clients that list all of them.
apiVersion: v1
kind: Service
metadata:
  name: zabkeeper-servers
  namespace: default
  labels:
    app.kubernetes.io/component: servers
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
spec:
  clusterIP: None
  # The servers of a new cluster must reach each other before they become ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: zabkeeper
    app.kubernetes.io/instance: zabkeeper
  ports:
    - {name: client, port: 2181, targetPort: client}
    - {name: server, port: 3888, targetPort: server}
    - {name: leader, port: 2888, targetPort: leader}
    - {name: http, port: 7000, targetPort: http}
---
# Source: zabkeeper/templates/servers.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zabkeeper
  namespace: default
  labels:
    app.kubernetes.io/instance: zabkeeper
    app.kubernetes.io/name: zabkeeper
spec:
  replicas: 3
  serviceName: zabkeeper-servers
  podManagementPolicy: Parallel # a new cluster needs all its servers to start
  selector:
    matchLabels:
      app.kubernetes.io/name: zabkeeper
      app.kubernetes.io/instance: zabkeeper
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: zabkeeper
        app.kubernetes.io/name: zabkeeper
      annotations:
        checksum/settings: e3b0c44298fc1c14
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: zabkeeper
      # Before it stops, a server waits up to 40 s until the service and the cluster can do without it.
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: zabkeeper
              app.kubernetes.io/instance: zabkeeper
      # This is no second constraint, because the scheduler would ignore both on nodes without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: zabkeeper
                    app.kubernetes.io/instance: zabkeeper
      containers:
        - name: zabkeeper
          image: "zabkeeper:0.19.0"
          imagePullPolicy: IfNotPresent
          command: [/usr/bin/zabkeeper]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - serve
            - --config
            - /etc/zabkeeper/server.toml
          ports:
            - {name: client, containerPort: 2181}
            - {name: server, containerPort: 3888}
            - {name: leader, containerPort: 2888}
            - {name: http, containerPort: 7000}
          # Reading a large log takes a while, and a restart would only make it longer.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/zabkeeper}
      volumes:
        - name: tmp # for the commands that make and restore backups
          emptyDir: {}
        - name: settings
          configMap: {name: zabkeeper}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
