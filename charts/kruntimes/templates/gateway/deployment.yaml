{{- if .Values.gateway.enabled }}
{{- $args := list "--port=8443" "--probe-port=8080" "--tls-cert-file=/tls/tls.crt" "--tls-key-file=/tls/tls.key" (include "kruntimes.installationFlag" .) }}
{{- $args = concat $args (include "kruntimes.deliveryLimitFlags" . | fromYamlArray) }}
{{- with .Values.gateway.allowedOrigins }}
{{- $args = append $args (printf "--allowed-origins=%s" (join "," .)) }}
{{- end }}
{{- if include "kruntimes.gateway.publishesCA" . }}
{{- $args = append $args "--publish-ca-file=/tls/ca.crt" }}
{{- end }}
{{- $ports := list (dict "name" "https" "containerPort" 8443) }}
{{- $tls := dict "name" "tls" "secret" (dict "secretName" (include "kruntimes.gateway.tlsSecret" .)) }}
{{- $mount := dict "name" "tls" "mountPath" "/tls" "readOnly" true }}
{{- $volumes := list $tls }}
{{- $mounts := list $mount }}
{{- with .Values.gateway.clientCAConfigMap }}
{{- $args = append $args "--client-ca-file=/client-ca/ca.crt" }}
{{- $volumes = append $volumes (dict "name" "client-ca" "configMap" (dict "name" .)) }}
{{- $mounts = append $mounts (dict "name" "client-ca" "mountPath" "/client-ca" "readOnly" true) }}
{{- end }}
{{- if or (include "kruntimes.ports.domain" .) (include "kruntimes.e2b" .) }}
{{- $volumes = append $volumes (dict "name" "ports-key" "secret" (dict "secretName" (include "kruntimes.ports.keySecret" $))) }}
{{- $mounts = append $mounts (dict "name" "ports-key" "mountPath" "/ports-key" "readOnly" true) }}
{{- end }}
{{- with include "kruntimes.ports.domain" . }}
{{- $args = concat $args (list (printf "--ports-domain=%s" .) "--ports-key-file=/ports-key/key" "--ports-port=8444" "--ports-tls-cert-file=/ports-tls/tls.crt" "--ports-tls-key-file=/ports-tls/tls.key") }}
{{- $ports = append $ports (dict "name" "ports" "containerPort" 8444) }}
{{- $volumes = append $volumes (dict "name" "ports-tls" "secret" (dict "secretName" (include "kruntimes.ports.tlsSecret" $))) }}
{{- $mounts = append $mounts (dict "name" "ports-tls" "mountPath" "/ports-tls" "readOnly" true) }}
{{- end }}
{{- with include "kruntimes.e2b" . }}
{{- $e2b := fromJson . }}
{{- $templates := list }}
{{- range $template, $runtime := $e2b.templates }}
{{- $templates = append $templates (printf "%s=%s" $template $runtime) }}
{{- end }}
{{- $args = concat $args (list "--e2b-port=8445" "--e2b-key-file=/ports-key/key" "--e2b-tls-cert-file=/e2b-tls/tls.crt" "--e2b-tls-key-file=/e2b-tls/tls.key") }}
{{- $args = concat $args (list (printf "--e2b-isolation=%s" $e2b.isolation) (printf "--e2b-public-ports=%t" $e2b.publicPorts) (printf "--e2b-templates=%s" (join "," $templates))) }}
{{- with $e2b.domain }}
{{- $args = append $args (printf "--e2b-domain=%s" .) }}
{{- end }}
{{- $ports = append $ports (dict "name" "e2b" "containerPort" 8445) }}
{{- $volumes = append $volumes (dict "name" "e2b-tls" "secret" (dict "secretName" (include "kruntimes.e2b.tlsSecret" $))) }}
{{- $mounts = append $mounts (dict "name" "e2b-tls" "mountPath" "/e2b-tls" "readOnly" true) }}
{{- end }}
{{- $preStop := dict "sleep" (dict "seconds" 5) }}
{{- include "kruntimes.deployment" (dict "root" . "component" "gateway" "args" $args "ports" $ports "volumes" $volumes "volumeMounts" $mounts "preStop" $preStop) }}
{{- end }}
