{{- with .Values.networkPolicy }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}
  {{- include "zabkeeper.metadata" (dict "chart" $) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "labels" $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Only servers may use every port.
    - from:
        - podSelector:
            matchLabels: {{- include "labels" $ | nindent 14 }}
    - ports: [{port: client}]
      from:
        - podSelector:
            matchLabels: {{- include "zabkeeper.backupLabels" $ | nindent 14 }}
    - ports: [{port: client}]
      {{- with .clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: http}]
      {{- with .metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- if ($.Values.backup).enabled }}
---
# A backup has all data too, and needs no incoming connections.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Name }}-backup
  {{- include "zabkeeper.metadata" (dict "chart" $) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "zabkeeper.backupLabels" $ | nindent 6 }}
  policyTypes: [Ingress]
{{- end }}
{{- end }}
{{- end }}
