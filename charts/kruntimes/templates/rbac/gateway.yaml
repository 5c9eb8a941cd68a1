{{- define "kruntimes.gateway.rules" -}}
# To find the endpoints of functions and sessions.
- apiGroups: [kruntimes.io]
  resources: [runs, functions]
  verbs: [get, list, watch]
{{- if include "kruntimes.e2b" . }}
# To resume E2B sandboxes, whose requests carry no Kubernetes token. gateway/e2b-policy.yaml denies every other change.
- apiGroups: [kruntimes.io]
  resources: [runs]
  verbs: [patch]
{{- end }}
# To authenticate and authorize callers. Tasks are submitted and read with the caller's token.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
{{- end -}}
{{- define "kruntimes.gateway.ownRules" -}}
# To report the calls of functions.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "kruntimes.fullname" .root }}-function-demand, {{ include "kruntimes.fullname" .root }}-function-metrics]
  verbs: [patch]
{{ include "kruntimes.callerKeyRules" . }}
{{- end -}}
{{- if .Values.gateway.enabled }}
{{- include "kruntimes.clusterRole" (dict "root" . "component" "gateway" "rules" (include "kruntimes.gateway.rules" .)) }}
{{- $gateway := dict "root" . "component" "gateway" }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.gateway.ownRules" $gateway)) $gateway) }}
---
{{ include "kruntimes.callerKeys" $gateway }}
{{- end }}
