{{- /* Stops a release that asks for protection, and would not get it. This file creates no object. */}}
{{- $settings := include "zabkeeper.writtenSettings" . }}
{{- if and .Values.accessRules (regexMatch `(?m)^\s*access_file\s*=` $settings) }}
{{- fail "the settings have access_file, which would replace accessRules: delete that line from settings or settingsSecret, or empty accessRules" }}
{{- end }}
{{- $protects := or .Values.accessRules (regexMatch `(?m)^\s*(enforce_auth\s*=\s*\[\s*[^\]\s]|access_file\s*=\s*("+[^"\s]|'+[^'\s]))` $settings) }}
{{- $serverTLS := print `\bserver_tls` (include "zabkeeper.inTable" .) }}
{{- $encrypts := or (include "zabkeeper.tlsSecret" .) (regexMatch (print $serverTLS `\benabled\s*=\s*true`) $settings) }}
{{- $admitsPlain := regexMatch (print $serverTLS `\bunified\s*=\s*true`) $settings }}
{{- if and $protects (or (not $encrypts) $admitsPlain) (not (kindIs "bool" (.Values.networkPolicy).enabled)) }}
{{- fail "the servers have required logins or access rules, but without TLS between them, any pod can pose as a server and read everything: turn on TLS without server_tls.unified, or set networkPolicy.enabled=true; to accept the risk, set networkPolicy.enabled=false" }}
{{- end }}
