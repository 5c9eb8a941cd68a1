{{/* Not empty if the gateway publishes its CA itself: cert-manager issues the certificate after the chart is rendered. */}}
{{- define "kruntimes.gateway.publishesCA" -}}
{{- $gateway := .Values.gateway -}}
{{- if and $gateway.advertise (eq .Values.webhook.tls.source "cert-manager") (not $gateway.tls.existingSecret) (not $gateway.tls.caBundle) -}}
true
{{- end -}}
{{- end -}}
