{{/* The values of the E2B-compatible API as JSON. Empty if it is off. */}}
{{- define "kruntimes.e2b" -}}
{{- $e2b := dig "gateway" "e2b" dict .Values.AsMap -}}
{{- if $e2b.enabled -}}
{{- if not .Values.gateway.enabled -}}
{{- fail "gateway.e2b.enabled is set, but the gateway serves the E2B-compatible API: set gateway.enabled=true" -}}
{{- end -}}
{{- if and $e2b.domain $e2b.url -}}
{{- fail "gateway.e2b.domain and gateway.e2b.url are both set: remove the URL, because the domain already provides an address" -}}
{{- end -}}
{{- if and $e2b.domain (eq $e2b.domain (include "kruntimes.ports.domain" .)) -}}
{{- fail "gateway.e2b.domain is the same as gateway.ports.domain, but they lead to different Services: use another domain" -}}
{{- end -}}
{{ toJson $e2b }}
{{- end -}}
{{- end -}}

{{/* Name of the Secret with the certificate of the E2B-compatible API. */}}
{{- define "kruntimes.e2b.tlsSecret" -}}
{{- $existing := (include "kruntimes.e2b" . | fromJson).tls.existingSecret -}}
{{- if $existing -}}
{{ $existing }}
{{- else if eq .Values.webhook.tls.source "secret" -}}
{{ fail "gateway.e2b.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret" }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-gateway-e2b-tls
{{- end -}}
{{- end -}}

{{/* The external host name for the certificate. Empty if only the Service is used. */}}
{{- define "kruntimes.e2b.host" -}}
{{- $e2b := include "kruntimes.e2b" . | fromJson -}}
{{- if $e2b.domain }}*.{{ $e2b.domain | splitList ":" | first }}{{ else }}{{ (urlParse $e2b.url).hostname }}{{ end -}}
{{- end -}}
