{{- if include "kruntimes.hasControlPlane" . }}
{{- include "kruntimes.around" (dict "root" . "component" "scheduler") }}
{{- end }}
