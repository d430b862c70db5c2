{{- /* The settings in the secret that settingsSecret names; "" if Helm cannot see it. */ -}}
{{- define "zabkeeper.secretSettings" -}}
{{- with .Values.settingsSecret }}
{{- lookup "v1" "Secret" $.Release.Namespace . | dig "data" "server.toml" "" | b64dec }}
{{- end }}
{{- end -}}
