# Bound by the controller in the namespace of each Runtime, to the ServiceAccount of its agents. RBAC cannot filter by
# field; the admission policies restrict each agent to the objects on its Pod.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kruntimes.agentRole" . }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "agent") | nindent 4 }}
rules:
  - apiGroups: [kruntimes.io]
    resources: [runs, persistentworkspaces]
    verbs: [get, list, watch]
  # To check which artifacts and snapshots are still referenced, before garbage collection and when one is read.
  - apiGroups: [kruntimes.io]
    resources: [workflowruns, sessionsnapshots]
    verbs: [get, list]
  # A large WorkflowRun keeps its references to artifacts in ControllerRevisions. Snapshots refer to sources.
  # Agents also read the records of deleted Function replicas for the run-extension-api.
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [get]
  # To check which uploads, sources and results are still referenced.
  - apiGroups: [kruntimes.io]
    resources: [functions, batches, workflows]
    verbs: [list]
  {{- if (.Values.archive).secretName }}
  # To check which logs and artifacts the archived runs still need.
  - apiGroups: [archive.kruntimes.io]
    resources: [referencereviews]
    verbs: [create]
  # To serve the artifacts of archived runs.
  - apiGroups: [archive.kruntimes.io]
    resources: [archivedworkflowruns, archivedruns]
    verbs: [get]
  {{- end }}
  # To check, before garbage collection, that the Pod was not restored from another cluster, and to notice when
  # installations are refreshed or purged.
  - apiGroups: [kruntimes.io]
    resources: [runtimes]
    verbs: [get, list, watch]
  - apiGroups: [kruntimes.io]
    resources: [runs/status]
    verbs: [update]
  # patch removes the cleanup finalizer, and reports saves and restores. act-as-agent grants no access; the policies use it to recognize an agent.
  - apiGroups: [kruntimes.io]
    resources: [persistentworkspaces]
    verbs: [patch, act-as-agent]
  - apiGroups: [""]
    resources: [pods, namespaces]
    verbs: [get]
  # A policy restricts each agent to the Lease of its Runtime and the Lease of its Pod.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
