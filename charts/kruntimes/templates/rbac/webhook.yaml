{{- define "kruntimes.webhook.rules" -}}
- apiGroups: [kruntimes.io]
  resources: [runs, runtimes, functions, persistentworkspaces, sessionsnapshots, workflowruns, workflows, actions]
  verbs: [get]
# To find the schedules that use an Action or Workflow.
- apiGroups: [kruntimes.io]
  resources: [workflows]
  verbs: [list]
# To reject an input artifact that has expired or was deleted. A reference has only the UID of its Run.
- apiGroups: [kruntimes.io]
  resources: [runs, workflowruns]
  verbs: [list]
- apiGroups: [archive.kruntimes.io]
  resources: [referencereviews]
  verbs: [create]
# To check the inputs of a Retry of an archived run, and to copy them to a run that reuses it.
- apiGroups: [archive.kruntimes.io]
  resources: [archivedworkflowruns/record]
  verbs: [get]
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [get]
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
{{- end -}}
{{- define "kruntimes.webhook.eventRules" -}}
# To warn when the certificate is about to expire.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}
{{- if include "kruntimes.hasControlPlane" . }}
{{- $webhook := dict "root" . "component" "webhook" }}
{{- include "kruntimes.clusterRole" (merge (dict "rules" (include "kruntimes.webhook.rules" .)) $webhook) }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.webhook.eventRules" .)) $webhook) }}
{{- end }}
