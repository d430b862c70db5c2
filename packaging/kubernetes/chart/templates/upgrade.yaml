{{- /* Stops an upgrade after which the pods would not start, or could not work with the others. It is 'config check' for what the values
       show. This file creates no object. */}}
{{- if .Release.IsUpgrade }}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if not (lookup "v1" "Secret" .Release.Namespace (print .Release.Name "-backup-token")) }}
{{- fail "the pods still run the old program. Their chart lacks the secret for backups, so it is too old for this upgrade: upgrade to 0.17.0 first" }}
{{- end }}
{{- $settings := include "zabkeeper.writtenSettings" . }}
{{- $inValues := include "zabkeeper.plainSettings" (.Values.settings | default "") }}
{{- $inSecret := include "zabkeeper.plainSettings" (include "zabkeeper.secretSettings" .) }}
{{- $in := include "zabkeeper.inTable" . }}
{{- $changes := list }}
{{- $amongUsers := `\[\s*sasl\.users\s*\].*(\n\s*[^\[\s].*)*\n\s*(access_file|include|super_digest)\s*=` }}
{{- if or (regexMatch $amongUsers $inValues) (regexMatch $amongUsers $inSecret) }}
{{- $changes = append $changes "access_file, include, super_digest: below [sasl.users], these have no effect; move them above the first section" }}
{{- end }}
{{- $hasTLS := include "zabkeeper.tlsSecret" . }}
{{- if and (not $hasTLS) (regexMatch (print `\btls` $in `certificate\s*=`) $settings) (not (regexMatch (print `\btls` $in `(trusted\s*=|clients\s*=\s*.none)`) $settings)) }}
{{- $changes = append $changes "tls.trusted: missing; name the file of your authority, or write tls.clients = \"none\"" }}
{{- end }}
{{- if regexMatch `\benforce_auth\s*=\s*\[[^\]]*\b(digest|ip)\b` $settings }}
{{- $changes = append $changes "enforce_auth: digest and ip keep no one out; enforce only sasl or x509" }}
{{- end }}
{{- with $changes }}
{{- fail (printf "the pods still run the old program, because the new one would not start. Correct these in the value 'settings':\n- %s" (join "\n- " .)) }}
{{- end }}
{{- end }}
{{- end }}
