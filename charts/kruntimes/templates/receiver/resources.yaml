{{- define "kruntimes.receiver.rules" -}}
- apiGroups: [kruntimes.io]
  resources: [workflows]
  resourceNames: {{ toJson .workflows }}
  verbs: [get]
# receiver/policy.yaml limits this permission to runs of the same Workflows.
- apiGroups: [kruntimes.io]
  resources: [workflowruns]
  verbs: [create]
{{- end -}}
{{- range $namespace, $settings := (.Values.receiver).namespaces }}
{{- if $settings.workflows }}
{{- /* A receiver runs next to its Secret, so the shared templates get a root with that namespace. */}}
{{- $release := dict "Name" $.Release.Name "Service" $.Release.Service "Namespace" $namespace }}
{{- $receiver := dict "root" (dict "Values" $.Values "Chart" $.Chart "Release" $release) "component" "receiver" }}
{{- $args := list "--port=8000" "--probe-port=8080" "--secrets-dir=/secrets" (printf "--workflows=%s" (join "," $settings.workflows)) }}
{{- $args = concat $args (include "kruntimes.deliveryLimitFlags" $ | fromYamlArray) }}
{{- if $settings.acceptToken }}
{{- $args = append $args "--accept-token=true" }}
{{- end }}
{{- /* Optional, so that a missing Secret in one namespace does not block an upgrade. */}}
{{- $volumes := list (dict "name" "secrets" "secret" (dict "secretName" ($settings.secretName | default "webhook-secrets") "optional" true)) }}
{{- $mounts := list (dict "name" "secrets" "mountPath" "/secrets" "readOnly" true) }}
{{- with $settings.tlsSecretName }}
{{- $args = concat $args (list "--tls-cert-file=/tls/tls.crt" "--tls-key-file=/tls/tls.key") }}
{{- $volumes = append $volumes (dict "name" "tls" "secret" (dict "secretName" .)) }}
{{- $mounts = append $mounts (dict "name" "tls" "mountPath" "/tls" "readOnly" true) }}
{{- end }}
{{- $ports := list (dict "name" "webhooks" "containerPort" 8000) }}
{{- $preStop := dict "sleep" (dict "seconds" 5) }}
---
{{ include "kruntimes.deployment" (merge (dict "args" $args "ports" $ports "volumes" $volumes "volumeMounts" $mounts "preStop" $preStop) $receiver) }}
---
{{ include "kruntimes.componentResources" (merge (dict "publicPorts" (list 8000)) $receiver) }}
---
{{ include "kruntimes.role" (merge (dict "rules" (include "kruntimes.receiver.rules" $settings)) $receiver) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kruntimes.componentName" $receiver }}
  namespace: {{ $namespace }}
  labels:
    {{- include "kruntimes.labels" $receiver | nindent 4 }}
spec:
  selector:
    {{- include "kruntimes.selector" $receiver | nindent 4 }}
  ports:
    - { name: webhooks, port: {{ empty $settings.tlsSecretName | ternary 80 443 }}, targetPort: webhooks }
{{- end }}
{{- end }}
