{{- define "kruntimes.gateway.rules" -}}
# To find the endpoints of functions and sessions.
- apiGroups: [kruntimes.io]
  resources: [runs]
  verbs: [get, list, watch]
# To authenticate and authorize callers. Tasks are submitted and read with the caller's token.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
{{- end -}}
{{- if .Values.gateway.enabled }}
{{- include "kruntimes.clusterRole" (dict "root" . "component" "gateway" "rules" (include "kruntimes.gateway.rules" .)) }}
{{- $gateway := dict "root" . "component" "gateway" }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.callerKeyRules" $gateway)) $gateway) }}
---
{{ include "kruntimes.callerKeys" $gateway }}
{{- end }}
