{{- /* The pod of a backup or a restore. It takes the "chart", the container's "name", the command's "args" before the servers,
and may get "env" besides that of the values. */ -}}
{{- define "zabkeeper.jobPod" -}}
{{- $chart := .chart }}
{{- $name := .name }}
{{- $args := .args }}
{{- $env := .env | default list }}
{{- $tls := include "zabkeeper.tlsSecret" $chart }}
{{- /* These names also resolve while the pods are not ready, as during a restore. */}}
{{- $servers := list }}
{{- range $i := until (int (max 1 $chart.Values.replicas)) }}
{{- $servers = append $servers (printf "%s-%d.%s:2181" $chart.Release.Name $i (include "zabkeeper.domain" $chart)) }}
{{- end }}
{{- with $chart.Values.backup -}}
metadata:
  labels: {{- merge (include "zabkeeper.backupLabels" $chart | fromYaml) (.podLabels | default dict) ($chart.Values.commonLabels | default dict) | toYaml | nindent 4 }}
  {{- with merge dict (.podAnnotations | default dict) ($chart.Values.commonAnnotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  restartPolicy: Never
  {{- with .serviceAccountName }}
  serviceAccountName: {{ . }}
  {{- end }}
  automountServiceAccountToken: false
  {{- include "zabkeeper.pod" $chart | nindent 2 }}
  containers:
    - name: {{ $name }}
      {{- include "zabkeeper.container" $chart | nindent 6 }}
      args: {{- append $args (join "," $servers) | toYaml | nindent 8 }}
      {{- with concat $env (.env | default list) }}
      env: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .envFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      resources: {{- .resources | default $chart.Values.resources | toYaml | nindent 8 }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        {{- if .claim }}
        - {name: backups, mountPath: /backups}
        {{- end }}
        {{- if $tls }}
        - {name: tls, mountPath: /etc/zabkeeper-tls}
        {{- end }}
        {{- with .extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: tmp
      emptyDir: {}
    {{- with .claim }}
    - name: backups
      persistentVolumeClaim: {claimName: {{ . }}}
    {{- end }}
    {{- if $tls }}
    - name: tls
      secret: {secretName: {{ $tls }}, defaultMode: 0440}
    {{- end }}
    {{- with .extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- end -}}
