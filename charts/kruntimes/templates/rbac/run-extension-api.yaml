{{- define "kruntimes.extensionApi.rules" -}}
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
# Listing Pods and reading Leases finds the address and certificate of an agent that can read an artifact store.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]
# A Run is watched while a client follows its log, to learn which Pod it is on and when it finishes.
- apiGroups: [kruntimes.io]
  resources: [runs]
  verbs: [get, list, watch]
# To find the store of a Runtime, and to request a temporary Pod that reads it. run-extension-api/policy.yaml denies every other change.
- apiGroups: [kruntimes.io]
  resources: [runtimes]
  verbs: [get, list, patch]
# To find the stored results of a Batch, and to wait for the first results.
- apiGroups: [kruntimes.io]
  resources: [batches]
  verbs: [get, watch]
# To find the replicas of a Function.
- apiGroups: [kruntimes.io]
  resources: [functions]
  verbs: [get, list, watch]
# To check that a caller has the verb call on a Run, or the verb create on runs/session.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
{{- if (.Values.archive).secretName }}
# Archived runs belong to the UID of their namespace.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get]
{{- end }}
{{- end -}}
{{- define "kruntimes.extensionApi.ownRules" -}}
# To warn when the certificate is about to expire.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
# To report the calls of functions, and to add up the reports for the console.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "kruntimes.fullname" .root }}-function-demand, {{ include "kruntimes.fullname" .root }}-function-metrics]
  verbs: [get, patch]
{{ include "kruntimes.callerKeyRules" . }}
{{- end -}}
{{- if .Values.runExtensionAPI.enabled }}
{{- $api := dict "root" . "component" "run-extension-api" }}
{{- include "kruntimes.clusterRole" (merge (dict "rules" (include "kruntimes.extensionApi.rules" .)) $api) }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.extensionApi.ownRules" $api)) $api) }}
---
{{ include "kruntimes.callerKeys" $api }}
---
# This built-in Kubernetes role allows reading the configuration that authenticates the API server.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "kruntimes.componentName" $api }}
  namespace: kube-system
  labels:
    {{- include "kruntimes.labels" $api | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader }
subjects:
  - { kind: ServiceAccount, name: {{ include "kruntimes.componentName" $api }}, namespace: {{ .Release.Namespace }} }
{{- end }}
