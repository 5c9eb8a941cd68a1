{{- /* Some clusters, such as GKE, only allow the system-* PriorityClasses in namespaces that have a matching ResourceQuota. On other
clusters, this quota has no effect. */ -}}
{{- $classes := list }}
{{- $parts := list .Values.scheduler .Values.controller .Values.webhook }}
{{- range list .Values.runExtensionAPI .Values.console }}
{{- if .enabled }}{{ $parts = append $parts . }}{{ end }}
{{- end }}
{{- range $parts }}
{{- if hasPrefix "system-" (.priorityClassName | default "") }}
{{- $classes = append $classes .priorityClassName }}
{{- end }}
{{- end }}
{{- with uniq $classes }}
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ include "kruntimes.fullname" $ }}-critical-pods
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" (dict "root" $ "component" "quota") | nindent 4 }}
spec:
  hard: { pods: "1000" }
  scopeSelector:
    matchExpressions:
      - scopeName: PriorityClass
        operator: In
        values: {{ toJson . }}
{{- end }}
