{{- if .Values.runExtensionAPI.enabled }}
{{- $api := dict "root" . "component" "run-extension-api" "valuesKey" "runExtensionAPI" }}
{{- include "kruntimes.componentResources" (merge (dict "openPorts" (list 8443)) $api) }}
---
{{ include "kruntimes.calledService" (merge (dict "port" "api") $api) }}
{{- end }}
