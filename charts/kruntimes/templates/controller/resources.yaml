{{- if include "kruntimes.hasControlPlane" . }}
{{- include "kruntimes.componentResources" (dict "root" . "component" "controller") }}
{{- end }}
