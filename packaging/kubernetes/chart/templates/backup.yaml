{{- with .Values.backup }}
{{- if .enabled }}
{{- $tls := include "zabkeeper.tlsSecret" $ }}
{{- if not (or .destination .claim) }}
{{- fail "backups need a place: set backup.destination to s3://BUCKET/PREFIX, or backup.claim to a PersistentVolumeClaim" }}
{{- end }}
{{- if and .destination (not .claim) (not (hasPrefix "s3://" .destination)) }}
{{- fail "backup.destination is a folder, which would disappear with the pod: set backup.claim, or name s3://BUCKET/PREFIX" }}
{{- end }}
{{- $servers := list }}
{{- range $i := until (int (max 1 $.Values.replicas)) }}
{{- $servers = append $servers (printf "%s-%d.%s:2181" $.Release.Name $i (include "zabkeeper.domain" $)) }}
{{- end }}
# A backup needs as much memory as a server, so it runs in a pod of its own.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $.Release.Name }}-backup
  {{- include "zabkeeper.metadata" (dict "chart" $) | nindent 2 }}
spec:
  schedule: {{ .schedule | default "0 * * * *" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 7200 # or a pod that cannot start would block all later backups
      template:
        metadata:
          labels: {{- merge (include "zabkeeper.backupLabels" $ | fromYaml) (.podLabels | default dict) ($.Values.commonLabels | default dict) | toYaml | nindent 12 }}
          {{- with merge dict (.podAnnotations | default dict) ($.Values.commonAnnotations | default dict) }}
          annotations: {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: Never
          {{- with .serviceAccountName }}
          serviceAccountName: {{ . }}
          {{- end }}
          automountServiceAccountToken: false
          {{- include "zabkeeper.pod" $ | nindent 10 }}
          containers:
            - name: backup
              {{- include "zabkeeper.container" $ | nindent 14 }}
              args:
                - backup
                - create
                - --keep={{ hasKey . "keep" | ternary .keep 48 | int }}
                {{- if $tls }}
                - --tls=/etc/zabkeeper-tls
                {{- end }}
                - {{ .destination | default "/backups" | quote }}
                - {{ join "," $servers }}
              {{- with .env }}
              env: {{- toYaml . | nindent 16 }}
              {{- end }}
              {{- with .envFrom }}
              envFrom: {{- toYaml . | nindent 16 }}
              {{- end }}
              resources: {{- .resources | default $.Values.resources | toYaml | nindent 16 }}
              volumeMounts:
                - {name: tmp, mountPath: /tmp}
                {{- if .claim }}
                - {name: backups, mountPath: /backups}
                {{- end }}
                {{- if $tls }}
                - {name: tls, mountPath: /etc/zabkeeper-tls}
                {{- end }}
                {{- with .extraVolumeMounts }}
                {{- toYaml . | nindent 16 }}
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
            {{- toYaml . | nindent 12 }}
            {{- end }}
{{- end }}
{{- end }}
