{{- if .Values.gateway.enabled }}
{{- $gateway := dict "root" . "component" "gateway" }}
{{- $publicPorts := include "kruntimes.ports.domain" . | empty | ternary (list 8443) (list 8443 8444) }}
{{- if include "kruntimes.e2b" . }}
{{- $publicPorts = append $publicPorts 8445 }}
{{- end }}
{{- include "kruntimes.componentResources" (merge (dict "publicPorts" $publicPorts) $gateway) }}
---
{{ include "kruntimes.calledService" (merge (dict "port" "https") $gateway) }}
{{- if not .Values.gateway.tls.existingSecret }}
---
{{- if eq .Values.webhook.tls.source "cert-manager" }}
{{ include "kruntimes.certificate" $gateway }}
{{- else if eq .Values.webhook.tls.source "chart" }}
{{ include "kruntimes.chartTlsSecret" $gateway }}
{{- end }}
{{- end }}
{{- end }}
