{{- if include "kruntimes.hasControlPlane" . }}
{{- if .Values.policies.enabled }}
{{- $scheduler := include "kruntimes.username" (dict "root" . "component" "scheduler") }}
{{- $controller := include "kruntimes.username" (dict "root" . "component" "controller") }}
{{- .Files.Get "generated/policies/policies.yaml"
  | replace "KRUNTIMES_NAME" (include "kruntimes.fullname" .)
  | replace "KRUNTIMES_RELEASE_NAMESPACE" .Release.Namespace
  | replace "KRUNTIMES_SCHEDULER_USERNAME" $scheduler
  | replace "KRUNTIMES_CONTROLLER_USERNAME" $controller }}
{{- end }}
{{- end }}
