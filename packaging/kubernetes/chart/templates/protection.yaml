{{- /* Stops a release that asks for protection, and would not get it. This file creates no object. */}}
{{- $settings := include "zabkeeper.writtenSettings" . }}
{{- if and .Values.accessRules (regexMatch `(?m)^\s*access_file\s*=` $settings) }}
{{- fail "the settings have access_file, which would replace accessRules: delete that line from settings or settingsSecret, or empty accessRules" }}
{{- end }}
{{- $protects := or .Values.accessRules (regexMatch `(?m)^\s*(enforce_auth\s*=\s*\[\s*[^\]\s]|access_file\s*=\s*("+[^"\s]|'+[^'\s]))` $settings) }}
{{- $enabled := print `\bserver_tls` (include "zabkeeper.inTable" .) `\benabled\s*=\s*true` }}
{{- $encrypts := or (include "zabkeeper.tlsSecret" .) (regexMatch $enabled $settings) }}
{{- if and $protects (not $encrypts) (not (kindIs "bool" (.Values.networkPolicy).enabled)) }}
{{- fail "the servers have required logins or access rules, but without TLS between them, any pod can pose as a server and read everything: turn on TLS, or set networkPolicy.enabled=true; to accept the risk, set networkPolicy.enabled=false" }}
{{- end }}
