{{/* The domain of port URLs, with its port if it has one. Empty if port URLs are off. */}}
{{- define "kruntimes.ports.domain" -}}
{{- $domain := dig "gateway" "ports" "domain" "" .Values.AsMap -}}
{{- if and $domain (not .Values.gateway.enabled) -}}
{{- fail "gateway.ports.domain is set, but the gateway serves port URLs: set gateway.enabled=true" -}}
{{- end -}}
{{ $domain }}
{{- end -}}

{{/* Name of the Secret with the key that signs port URLs. */}}
{{- define "kruntimes.ports.keySecret" -}}
{{ dig "gateway" "ports" "signingKey" "existingSecret" "" .Values.AsMap | default (printf "%s-gateway-ports-key" (include "kruntimes.fullname" .)) }}
{{- end -}}

{{/* Name of the Secret with the wildcard certificate. */}}
{{- define "kruntimes.ports.tlsSecret" -}}
{{- $existing := dig "gateway" "ports" "tls" "existingSecret" "" .Values.AsMap -}}
{{- if $existing -}}
{{ $existing }}
{{- else if eq .Values.webhook.tls.source "secret" -}}
{{ fail "gateway.ports.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret with a wildcard certificate" }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-gateway-ports-tls
{{- end -}}
{{- end -}}
