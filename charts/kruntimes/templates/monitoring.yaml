{{- if .Values.metrics.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kruntimes.fullname" . }}-alerts
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "monitoring") | nindent 4 }}
    {{- with .Values.metrics.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- .Files.Get "monitoring/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kruntimes.fullname" . }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "monitoring") | nindent 4 }}
    {{- with .Values.metrics.dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  kruntimes.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
{{- if and (.Values.metrics.podMonitor).enabled (include "kruntimes.hasControlPlane" .) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "kruntimes.fullname" . }}-agents
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "monitoring") | nindent 4 }}
    {{- with .Values.metrics.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector: { any: true }
  selector:
    matchLabels:
      app.kubernetes.io/name: kruntimes
      app.kubernetes.io/component: runtime
  podMetricsEndpoints:
    - port: agent
      interval: {{ .Values.metrics.podMonitor.interval | default "30s" }}
      scrapeTimeout: {{ .Values.metrics.podMonitor.scrapeTimeout | default "10s" }}
      relabelings:
        # Port names are unique only within a container.
        - { action: keep, sourceLabels: [__meta_kubernetes_pod_container_name], regex: runtimed }
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_label_kruntimes_io_runtime], targetLabel: runtime }
{{- end }}
