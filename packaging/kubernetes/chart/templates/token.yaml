# The first server writes the key 'token', with which a backup may copy the data. It is not rendered, so upgrades keep it.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}-backup-token
  {{- include "zabkeeper.metadata" (dict "chart" .) | nindent 2 }}
