{{- /* TOML allows each key once, so the chart leaves out those that the settings have before their first table. */}}
{{- $own := regexSplit `(?m)^\s*\[` (.Values.settings | default "") 2 | first }}
{{- $lines := list
  `nodes = "nodes.txt"`
  `data = "/data/zabkeeper"`
  `client_address = ":2181"`
  `http_address = ":7000"`
  `listen_on_all = true`
  (printf `stateful_set = "%s" # the members follow its number of replicas` .Release.Name)
  `max_client_connections = 0 # behind a sidecar or a load balancer, all clients have one address` }}
{{- if .Values.settingsSecret }}
{{- $lines = append $lines `include = "/etc/zabkeeper-secret/server.toml"` }}
{{- end }}
{{- if .Values.accessRules }}
{{- $lines = append $lines `access_file = "access.toml"` }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  {{- include "zabkeeper.metadata" (dict "chart" .) | nindent 2 }}
data:
  # The first servers. Each finds its own row by its host name. Later pods need no row.
  nodes.txt: |
    {{- range $i := until (int .Values.replicas) }}
    {{ add1 $i }} {{ $.Release.Name }}-{{ $i }}.{{ include "zabkeeper.domain" $ }} 3888 2888 2181
    {{- end }}
  {{- with .Values.accessRules }}
  access.toml: {{ . | quote }}
  {{- end }}
  server.toml: |
    {{- range $lines }}
    {{- if not (regexMatch (printf `(?m)^\s*%s\s*=` (splitList " " . | first)) $own) }}
    {{ . }}
    {{- end }}
    {{- end }}
    {{- with .Values.settings }}
    {{- . | nindent 4 }}
    {{- end }}
