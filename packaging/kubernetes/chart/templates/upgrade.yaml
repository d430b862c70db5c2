{{- /* Stops an upgrade after which the pods could not work with the others. This file creates no object. */}}
{{- if .Release.IsUpgrade }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $image := (first .spec.template.spec.containers).image | default "" }}
{{- if regexMatch `zabkeeper:0\.([0-9]|1[0-7])\.` $image }}
{{- fail (printf "the pods still run %s, which cannot run beside this version: upgrade to 0.18.0 first" $image) }}
{{- end }}
{{- end }}
{{- end }}
