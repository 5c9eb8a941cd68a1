{{/* The flags for the rate limits of webhook deliveries, as a YAML list. */}}
{{- define "kruntimes.deliveryLimitFlags" -}}
{{- range $name, $value := .Values.deliveryLimits }}
- --{{ kebabcase $name }}={{ int $value }}
{{- end }}
{{- end -}}
