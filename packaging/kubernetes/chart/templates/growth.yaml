{{- /* The running servers would refuse the new pods, and every later update would wait for those. This file creates no object. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and (gt (int .spec.replicas) 0) (gt (int $.Values.replicas) (int .spec.replicas)) }}
{{- $running := lookup "v1" "ConfigMap" $.Release.Namespace $.Release.Name | dig "data" "server.toml" "" }}
{{- if regexMatch `(?m)^\s*join_without_token\s*=\s*false` (print $running "\n" (include "zabkeeper.secretSettings" $)) }}
{{- fail "new pods have no token, so the cluster cannot grow with 'join_without_token = false': remove that line from settings, wait until all pods are replaced, and then raise replicas; see 'Scaling' in docs/operate/kubernetes.md" }}
{{- end }}
{{- end }}
{{- end }}
