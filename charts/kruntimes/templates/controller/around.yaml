{{- if include "kruntimes.hasControlPlane" . }}
{{- include "kruntimes.around" (dict "root" . "component" "controller") }}
{{- end }}
