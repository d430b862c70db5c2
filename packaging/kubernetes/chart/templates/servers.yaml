apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-servers
  podManagementPolicy: Parallel # a new cluster needs all its servers to start
  selector:
    matchLabels: {{- include "labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "labels" . | nindent 8 }}
      annotations: {checksum/settings: {{ .Values.settings | sha256sum | trunc 16 | quote }}}
    spec:
      securityContext:
        runAsNonRoot: true
        {{- /* After 'helm upgrade --reuse-values', values that an earlier chart lacked are not set. */}}
        {{- $user := .Values.user | default 1000 }}
        {{- if ne (toString $user) "auto" }}
        runAsUser: {{ int64 $user }}
        runAsGroup: {{ int64 $user }}
        fsGroup: {{ int64 $user }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      serviceAccountName: {{ .Release.Name }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      # When a pod is removed for good, its server first leaves the cluster.
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: {{ .Values.zoneSpread | default "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "labels" . | nindent 14 }}
      # This is no second constraint, because the scheduler would ignore both on nodes without a zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "labels" . | nindent 20 }}
      containers:
        - name: zabkeeper
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [/usr/bin/zabkeeper]
          args:
            - serve
            - --config
            - /etc/zabkeeper/server.toml
            {{- if .Values.tls.secret }}
            - --tls
            - /etc/zabkeeper-tls
            {{- end }}
          {{- with .Values.env }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/zabkeeper}
            {{- if .Values.tls.secret }}
            - {name: tls, mountPath: /etc/zabkeeper-tls}
            {{- end }}
      volumes:
        - name: tmp # for the commands that make and restore backups
          emptyDir: {}
        - name: settings
          configMap: {name: {{ .Release.Name }}}
        {{- if .Values.tls.secret }}
        - name: tls
          secret: {secretName: {{ .Values.tls.secret }}, defaultMode: 0440}
        {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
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
          requests: {storage: {{ .Values.storage.size }}}
