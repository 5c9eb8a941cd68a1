{{- $name := include "kruntimes.fullname" . }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "functions") }}
{{- /* Each replica of the gateway and of the extension API server has one key in each ConfigMap. The controller scales Functions
by the first one. The second one has the numbers that the console shows. */}}
{{- range list "demand" "metrics" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-function-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-function-demand
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-function-demand]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-function-demand
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-function-demand }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-controller, namespace: {{ .Release.Namespace }} }
