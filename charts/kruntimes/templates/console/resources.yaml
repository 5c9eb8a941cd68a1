{{- if .Values.console.enabled }}
{{- $console := dict "root" . "component" "console" }}
{{- include "kruntimes.componentResources" (merge (dict "publicPorts" (list 8443)) $console) }}
---
{{ include "kruntimes.calledService" (merge (dict "port" "https") $console) }}
{{- if not .Values.console.tls.existingSecret }}
---
{{- if eq .Values.webhook.tls.source "cert-manager" }}
{{ include "kruntimes.certificate" $console }}
{{- else if eq .Values.webhook.tls.source "chart" }}
{{ include "kruntimes.chartTlsSecret" $console }}
{{- end }}
{{- end }}
{{- if not .Values.console.session.existingSecret }}
{{- $name := include "kruntimes.console.sessionSecret" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" $console | nindent 4 }}
data:
  key: {{ dig "data" "key" (randBytes 32) ($kept | default dict) }}
{{- end }}
{{- end }}
