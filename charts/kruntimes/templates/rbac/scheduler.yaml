{{- define "kruntimes.scheduler.rules" -}}
- apiGroups: [kruntimes.io]
  resources: [runs, runtimes]
  verbs: [get, list, watch]
- apiGroups: [kruntimes.io]
  resources: [persistentworkspaces]
  verbs: [list, watch]
- apiGroups: [kruntimes.io]
  resources: [runs/status]
  verbs: [patch]
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [list, watch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}
{{- if include "kruntimes.hasControlPlane" . }}
{{- $scheduler := dict "root" . "component" "scheduler" }}
{{- include "kruntimes.clusterRole" (merge (dict "rules" (include "kruntimes.scheduler.rules" .)) $scheduler) }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.leaseRules" $scheduler)) $scheduler) }}
{{- end }}
