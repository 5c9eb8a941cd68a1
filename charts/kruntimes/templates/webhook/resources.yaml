{{- if include "kruntimes.hasControlPlane" . }}
{{- include "kruntimes.componentResources" (dict "root" . "component" "webhook" "openPorts" (list 9443)) }}
---
{{ include "kruntimes.calledService" (dict "root" . "component" "webhook" "port" "webhook") }}
{{- end }}
