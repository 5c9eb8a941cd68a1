{{/* ClusterRole and binding of a component. Takes a dict: root, component, rules (YAML text). */}}
{{- define "kruntimes.clusterRole" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "kruntimes.componentName" . }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "kruntimes.componentName" . }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ include "kruntimes.componentName" . }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "kruntimes.componentName" . }}, namespace: {{ .root.Release.Namespace }} }
{{- end -}}

{{/* Role and binding of a component in the release namespace. Takes the same dict. */}}
{{- define "kruntimes.role" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "kruntimes.componentName" . }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "kruntimes.componentName" . }}, namespace: {{ .root.Release.Namespace }} }
{{- end -}}

{{/* Rules for the Lease that a component's replicas use for leader election. */}}
{{- define "kruntimes.leaseRules" -}}
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [kruntimes-{{ .component }}]
  verbs: [get, update]
{{- end -}}
