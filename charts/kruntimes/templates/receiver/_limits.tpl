{{/* The flags for the rate limits of webhook deliveries, as a YAML list. The values are absent after an upgrade with --reuse-values. */}}
{{- define "kruntimes.deliveryLimitFlags" -}}
{{- range $name, $value := .Values.deliveryLimits }}
- --{{ kebabcase $name }}={{ int $value }}
{{- end }}
{{- end -}}
