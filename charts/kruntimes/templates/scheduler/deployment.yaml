{{- if include "kruntimes.hasControlPlane" . }}
{{- include "kruntimes.deployment" (dict "root" . "component" "scheduler" "args" (list "--port=8080")) }}
{{- end }}
