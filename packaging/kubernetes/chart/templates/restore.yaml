{{- with .Values.backup }}
{{- $restore := $.Values.restore | default dict }}
{{- if or .destination .claim $restore.from }}
{{- $args := concat (list "backup" "restore") ($restore.flags | default list) }}
{{- if include "zabkeeper.tlsSecret" $ }}
{{- $args = append $args "--tls-dir=/etc/zabkeeper-tls" }}
{{- end }}
{{- $args = append $args ($restore.from | default .destination | default "/backups") }}
# A restore holds the whole tree, so it runs in a pod of its own. This is only the pattern for 'kubectl create job --from'.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $.Release.Name | trunc 44 }}-restore
  {{- include "zabkeeper.metadata" (dict "chart" $) | nindent 2 }}
spec:
  suspend: true
  schedule: "0 0 31 2 *" # never, even if someone resumes it
  jobTemplate:
    spec:
      backoffLimit: 0 # a second attempt could delete what clients have written since the first
      # Without a deadline, a pod that waits for a secret or a volume could start days later, and overwrite the data.
      activeDeadlineSeconds: {{ $restore.deadlineSeconds | default 900 | int }}
      template: {{- include "zabkeeper.jobPod" (dict "chart" $ "name" "restore" "args" $args) | nindent 8 }}
{{- end }}
{{- end }}
