{{- if .Values.rbac.aggregateToDefaultRoles }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "users") }}
# Permissions on kruntimes resources for users who have the view, edit or admin role in a namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kruntimes.fullname" . }}-view
  labels:
    {{- $labels | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [kruntimes.io]
    resources: [{{ include "kruntimes.resources" . }}]
    verbs: [get, list, watch]
  # To read the revisions of Functions and the jobs of large WorkflowRuns. The built-in view role also has this permission.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [get]
  - apiGroups: [logs.kruntimes.io]
    resources: [runs/log]
    verbs: [get]
  # To download artifacts.
  - apiGroups: [artifacts.kruntimes.io]
    resources: [runs/proxy, workflowruns/proxy]
    verbs: [get]
  - apiGroups: [results.kruntimes.io]
    resources: [batches/results]
    verbs: [get]
  - apiGroups: [functions.kruntimes.io]
    resources: [runs/metrics]
    verbs: [get]
  - apiGroups: [archive.kruntimes.io]
    resources: [archivedworkflowruns, archivedworkflowruns/record, archivedruns, archivedbatches]
    verbs: [get, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kruntimes.fullname" . }}-edit
  labels:
    {{- $labels | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [kruntimes.io]
    resources: [{{ include "kruntimes.resources" . }}]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [archive.kruntimes.io]
    resources: [archivedworkflowruns, archivedworkflowruns/artifacts]
    verbs: [delete]
  # To call functions.
  - apiGroups: [kruntimes.io]
    resources: [runs]
    verbs: [call]
  - apiGroups: [functions.kruntimes.io]
    resources: [runs/proxy]
    verbs: [get, create, update, patch, delete]
  # To work in sessions.
  - apiGroups: [sessions.kruntimes.io]
    resources: [runs/session]
    verbs: [get, create]
  - apiGroups: [kruntimes.io]
    resources: [runtimes/scale, functions/scale]
    verbs: [get, update, patch]
  # To upload a folder as the source of a Run or Function.
  - apiGroups: [uploads.kruntimes.io]
    resources: [runtimes/upload]
    verbs: [create]
  # To refer to a workspace in a Run.
  - apiGroups: [kruntimes.io]
    resources: [persistentworkspaces/use]
    verbs: [use]
{{- end }}
