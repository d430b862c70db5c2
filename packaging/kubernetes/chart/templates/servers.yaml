{{- $tls := include "zabkeeper.tlsSecret" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  {{- include "zabkeeper.metadata" (dict "chart" .) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-servers
  podManagementPolicy: Parallel # a new cluster needs all its servers to start
  selector:
    matchLabels: {{- include "labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "labels" . | fromYaml) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml | nindent 8 }}
      {{- $checksum := dict "checksum/settings" (.Values.settings | default "" | sha256sum | trunc 16) }}
      {{- with .Values.accessRules }}
      {{- $_ := set $checksum "checksum/access-rules" (sha256sum . | trunc 16) }}
      {{- end }}
      annotations: {{- merge $checksum (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      {{- include "zabkeeper.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      # Before it stops, a server waits up to 40 s until the service and the cluster can do without it.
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
          {{- include "zabkeeper.container" . | nindent 10 }}
          args:
            - serve
            - --config
            - /etc/zabkeeper/server.toml
            {{- if $tls }}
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
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/zabkeeper}
            {{- if $tls }}
            - {name: tls, mountPath: /etc/zabkeeper-tls}
            {{- end }}
            {{- if .Values.settingsSecret }}
            - {name: secret-settings, mountPath: /etc/zabkeeper-secret}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp # for the commands that make and restore backups
          emptyDir: {}
        - name: settings
          configMap: {name: {{ .Release.Name }}}
        {{- if $tls }}
        - name: tls
          secret: {secretName: {{ $tls }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.settingsSecret }}
        - name: secret-settings
          secret: {secretName: {{ . }}, defaultMode: 0440}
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
          requests: {storage: {{ .Values.storage.size }}}
