{{- with .Values.backup }}
{{- if .enabled }}
{{- if not (or .destination .claim) }}
{{- fail "backups need a place: set backup.destination to s3://BUCKET/PREFIX, or backup.claim to a PersistentVolumeClaim" }}
{{- end }}
{{- if and .destination (not .claim) (not (hasPrefix "s3://" .destination)) }}
{{- fail "backup.destination is a folder, which would disappear with the pod: set backup.claim, or name s3://BUCKET/PREFIX" }}
{{- end }}
{{- $args := list "backup" "create" (printf "--keep=%d" (hasKey . "keep" | ternary .keep 48 | int)) }}
{{- if include "zabkeeper.tlsSecret" $ }}
{{- $args = append $args "--tls=/etc/zabkeeper-tls" }}
{{- end }}
{{- $args = append $args (.destination | default "/backups") }}
{{- $token := dict "secretKeyRef" (dict "name" (print $.Release.Name "-backup-token") "key" "token") }}
{{- $env := list (dict "name" "ZABKEEPER_TOKEN" "valueFrom" $token) }}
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
      template: {{- include "zabkeeper.jobPod" (dict "chart" $ "name" "backup" "args" $args "env" $env) | nindent 8 }}
{{- end }}
{{- end }}
