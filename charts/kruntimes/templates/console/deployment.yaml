{{- if .Values.console.enabled }}
{{- $oidc := .Values.console.oidc }}
{{- $args := list "--port=8443" "--probe-port=8080" "--tls-cert-file=/tls/tls.crt" "--tls-key-file=/tls/tls.key" "--session-key-file=/session/key" "--ca-file=/ca/ca.crt" }}
{{- $ports := list (dict "name" "https" "containerPort" 8443) }}
{{- $tls := dict "name" "tls" "secret" (dict "secretName" (include "kruntimes.console.tlsSecret" .)) }}
{{- $session := dict "name" "session" "secret" (dict "secretName" (include "kruntimes.console.sessionSecret" .)) }}
{{- /* Kubernetes publishes the API server's CA in every namespace. */}}
{{- $ca := dict "name" "ca" "configMap" (dict "name" "kube-root-ca.crt") }}
{{- $volumes := list $tls $session $ca }}
{{- if $oidc.issuerURL }}
{{- $id := required "console.oidc.clientID is required when console.oidc.issuerURL is set: use the ID of the client that you registered with the issuer" $oidc.clientID }}
{{- $args = concat $args (list (printf "--oidc-issuer-url=%s" $oidc.issuerURL) (printf "--oidc-client-id=%s" $id) (printf "--oidc-scopes=%s" (join "," $oidc.scopes))) }}
{{- with $oidc.authParams }}
{{- $params := list }}
{{- range $name, $value := . }}
{{- $params = append $params (printf "%s=%s" (urlquery $name) (urlquery $value)) }}
{{- end }}
{{- $args = append $args (printf "--oidc-auth-params=%s" (join "&" $params)) }}
{{- end }}
{{- with $oidc.existingSecret }}
{{- $args = append $args "--oidc-client-secret-file=/oidc/client-secret" }}
{{- $volumes = append $volumes (dict "name" "oidc" "secret" (dict "secretName" .)) }}
{{- end }}
{{- with $oidc.caConfigMap }}
{{- $args = append $args "--oidc-ca-file=/oidc-ca/ca.crt" }}
{{- $volumes = append $volumes (dict "name" "oidc-ca" "configMap" (dict "name" .)) }}
{{- end }}
{{- end }}
{{- $mounts := list }}
{{- range $volumes }}
{{- $mounts = append $mounts (dict "name" .name "mountPath" (printf "/%s" .name) "readOnly" true) }}
{{- end }}
{{- $preStop := dict "sleep" (dict "seconds" 5) }}
{{- include "kruntimes.deployment" (dict "root" . "component" "console" "args" $args "ports" $ports "volumes" $volumes "volumeMounts" $mounts "preStop" $preStop "withoutToken" true) }}
{{- end }}
