{{- if .Values.runExtensionAPI.enabled }}
{{- $network := include "kruntimes.network" (list . "runExtensionAPI") | fromJson }}
{{- $args := list (printf "--port=%v" $network.port) (printf "--probe-port=%v" $network.metricsPort) "--tls-cert-file=/tls/tls.crt" "--tls-key-file=/tls/tls.key" (include "kruntimes.installationFlag" .) }}
{{- $ports := list (dict "name" "api" "containerPort" $network.port) }}
{{- $volumes := list (dict "name" "tls" "secret" (dict "secretName" (include "kruntimes.extensionApi.secret" .))) }}
{{- $mounts := list (dict "name" "tls" "mountPath" "/tls" "readOnly" true) }}
{{- with include "kruntimes.ports.domain" . }}
{{- $args = concat $args (list (printf "--ports-domain=%s" .) "--ports-key-file=/ports-key/key") }}
{{- $volumes = append $volumes (dict "name" "ports-key" "secret" (dict "secretName" (include "kruntimes.ports.keySecret" $))) }}
{{- $mounts = append $mounts (dict "name" "ports-key" "mountPath" "/ports-key" "readOnly" true) }}
{{- end }}
{{- /* Gives the API server time to learn that this replica is terminating. */}}
{{- $preStop := dict "sleep" (dict "seconds" 5) }}
{{- include "kruntimes.deployment" (dict "root" . "component" "run-extension-api" "valuesKey" "runExtensionAPI" "args" $args "ports" $ports "volumes" $volumes "volumeMounts" $mounts "preStop" $preStop) }}
{{- end }}
