{{- define "kruntimes.controller.rules" -}}
- apiGroups: [kruntimes.io]
  resources: [runs, runtimes, persistentworkspaces, workflows, workflowruns, workflowactions]
  verbs: [get, list, watch]
- apiGroups: [kruntimes.io]
  resources: [actions]
  verbs: [get, list, watch]
# To create and terminate the children of workflows and Functions, and to handle finalizers and TTLs. Excludes persistentworkspaces/use.
- apiGroups: [kruntimes.io]
  resources: [runs, persistentworkspaces, workflowruns]
  verbs: [create, patch, delete]
# patch adds and removes the finalizer.
- apiGroups: [kruntimes.io]
  resources: [functions]
  verbs: [list, watch, patch]
- apiGroups: [kruntimes.io]
  resources: [workflowactions]
  verbs: [delete]
# To create the Batches of jobs, and to delete Batches after their TTL.
- apiGroups: [kruntimes.io]
  resources: [batches]
  verbs: [get, list, watch, create, delete]
# To delete snapshots after their TTL.
- apiGroups: [kruntimes.io]
  resources: [sessionsnapshots]
  verbs: [get, list, watch, delete]
- apiGroups: [kruntimes.io]
  resources: [runs/status, runtimes/status, functions/status, batches/status, persistentworkspaces/status, workflows/status, actions/status, workflowruns/status, workflowactions/status]
  verbs: [update]
# Required to set blockOwnerDeletion on clusters that enable OwnerReferencesPermissionEnforcement.
- apiGroups: [kruntimes.io]
  resources: [runtimes/finalizers, workflowruns/finalizers]
  verbs: [update]
- apiGroups: [apps]
  resources: [replicasets]
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [get, list, create, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch]
# To move work away from cordoned nodes.
- apiGroups: [""]
  resources: [nodes]
  verbs: [list, watch]
# Agents report the confinement and the disk usage of their Pods in Leases.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [list, watch]
# The objects that Runtime Pods depend on. They are deleted after the last Pod of a deleted Runtime.
- apiGroups: [""]
  resources: [serviceaccounts]
  verbs: [list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list, watch, create, patch, delete]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [rolebindings]
  verbs: [list, watch, create, patch, delete]
# The controller can only bind the agent role. It reads the role to set it as an owner of the agents' identities.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [clusterroles]
  resourceNames: [{{ include "kruntimes.agentRole" . }}]
  verbs: [bind, list, watch]
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [kube-system]
  verbs: [get]
{{- if (.Values.archive).secretName }}
# Archived runs belong to the UID of their namespace.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
{{- end }}
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end -}}
{{- define "kruntimes.controller.ownRules" -}}
{{ include "kruntimes.leaseRules" . }}
# Records which database is the archive. Without an archive, the controller checks that none was lost.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [kruntimes-archive]
  verbs: [get, update]
{{- end -}}
{{- if include "kruntimes.hasControlPlane" . }}
{{- $controller := dict "root" . "component" "controller" }}
{{- include "kruntimes.clusterRole" (merge (dict "rules" (include "kruntimes.controller.rules" .)) $controller) }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.controller.ownRules" $controller)) $controller) }}
{{- end }}
