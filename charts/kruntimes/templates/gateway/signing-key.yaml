{{- if or (include "kruntimes.ports.domain" .) (include "kruntimes.e2b" .) }}
{{- $ports := dict "root" . "component" "gateway-ports" }}
{{- if not (dig "gateway" "ports" "signingKey" "existingSecret" "" .Values.AsMap) }}
{{- $name := include "kruntimes.ports.keySecret" . }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $name }}
# Signs port URLs and the tokens of E2B sandboxes.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" $ports | nindent 4 }}
data:
  key: {{ dig "data" "key" (randBytes 32) ($kept | default dict) }}
{{- end }}
{{- end }}
