{{- /* A server with TLS cannot talk to those without, so such an update would stop after the first pod. This file creates no object. */}}
{{- if and (include "zabkeeper.tlsSecret" .) .Release.IsUpgrade (not (contains "unified" (.Values.settings | default ""))) }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and (gt (int .spec.replicas) 1) (gt (int $.Values.replicas) 0) (not (has "--tls" (first .spec.template.spec.containers).args)) }}
{{- if not (include "zabkeeper.secretSettings" $ | contains "unified") }}
{{- fail "the running servers do not use TLS yet: add 'server_tls.unified = true' to settings, and follow 'Switch to TLS' in docs/operate/kubernetes.md" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
