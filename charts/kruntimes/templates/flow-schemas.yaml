{{- if .Values.flowSchemas.enabled }}
{{- $name := include "kruntimes.fullname" . }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "flow-control") }}
{{- if .Values.runExtensionAPI.enabled }}
# The API server does not treat `session` as a long-running request. Each open session would count against the concurrency limit
# of its priority level, and a few hundred would block other clients. The extension API server enforces a separate limit.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ $name }}-sessions
  labels:
    {{- $labels | nindent 4 }}
spec:
  priorityLevelConfiguration: { name: exempt }
  matchingPrecedence: 700
  rules:
    - subjects: [{ kind: Group, group: { name: "system:authenticated" } }]
      resourceRules:
        - { apiGroups: [sessions.kruntimes.io], resources: [runs/session], verbs: [get], namespaces: ["*"] }
{{- end }}
{{- /* Kubernetes does the same for its scheduler and controllers, so that a flood of other requests cannot make them lose their Lease. */}}
{{- range list (list "leader-election" 250 "coordination.k8s.io") (list "workload-high" 950 "*") }}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: {{ $name }}-{{ index . 0 }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  priorityLevelConfiguration: { name: {{ index . 0 }} }
  matchingPrecedence: {{ index . 1 }}
  distinguisherMethod: { type: ByUser }
  rules:
    - subjects:
        {{- range list "scheduler" "controller" }}
        - { kind: ServiceAccount, serviceAccount: { namespace: {{ $.Release.Namespace }}, name: {{ $name }}-{{ . }} } }
        {{- end }}
      resourceRules:
        - { apiGroups: [{{ index . 2 | quote }}], resources: ["*"], verbs: ["*"], namespaces: ["*"], clusterScope: true }
{{- end }}
{{- end }}
