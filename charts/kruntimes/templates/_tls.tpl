{{/* Name of the Secret that the webhook mounts. */}}
{{- define "kruntimes.webhook.secret" -}}
{{- if eq .Values.webhook.tls.source "secret" -}}
{{ required "webhook.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret, or choose another source" .Values.webhook.tls.existingSecret }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-webhook-tls
{{- end -}}
{{- end -}}

{{/* Name of the Secret that the run-extension-api mounts. */}}
{{- define "kruntimes.extensionApi.secret" -}}
{{- if eq .Values.webhook.tls.source "secret" -}}
{{ required "runExtensionAPI.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret, or set runExtensionAPI.enabled=false" .Values.runExtensionAPI.tls.existingSecret }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-run-extension-api-tls
{{- end -}}
{{- end -}}

{{/* Name of the Secret with the certificate that the console mounts. */}}
{{- define "kruntimes.console.tlsSecret" -}}
{{- if .Values.console.tls.existingSecret -}}
{{ .Values.console.tls.existingSecret }}
{{- else if eq .Values.webhook.tls.source "secret" -}}
{{ fail "console.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret" }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-console-tls
{{- end -}}
{{- end -}}

{{/* Name of the Secret with the certificate that the gateway mounts. */}}
{{- define "kruntimes.gateway.tlsSecret" -}}
{{- if .Values.gateway.tls.existingSecret -}}
{{ .Values.gateway.tls.existingSecret }}
{{- else if eq .Values.webhook.tls.source "secret" -}}
{{ fail "gateway.tls.existingSecret is required when webhook.tls.source is secret: set it to the name of a kubernetes.io/tls Secret" }}
{{- else -}}
{{ include "kruntimes.fullname" . }}-gateway-tls
{{- end -}}
{{- end -}}

{{/* Name of the Secret with the key that encrypts the cookies of the console. */}}
{{- define "kruntimes.console.sessionSecret" -}}
{{ .Values.console.session.existingSecret | default (printf "%s-console-session" (include "kruntimes.fullname" .)) }}
{{- end -}}

{{/*
The chart's CA and certificates as JSON: {ca, caKey, COMPONENT: {cert, key}...}. Reuses the ones in the cluster and generates any
that are missing. The CA is kept when a certificate is replaced, so clients trust the new certificate immediately. The result is
computed once per rendering, because the certificates and the caBundles must match.
*/}}
{{- define "kruntimes.chartTls" -}}
{{- if not (hasKey .Values "madeTls") -}}
{{- $_ := set .Values "madeTls" (include "kruntimes.makeTls" .) -}}
{{- end -}}
{{ .Values.madeTls }}
{{- end -}}

{{/* A component's external host name, for its certificate. Empty if it has none. Takes a dict: root, component. */}}
{{- define "kruntimes.publicHost" -}}
{{- if eq .component "gateway" }}{{ (urlParse .root.Values.gateway.url).hostname }}{{ end -}}
{{- if eq .component "gateway-ports" }}*.{{ include "kruntimes.ports.domain" .root | splitList ":" | first }}{{ end -}}
{{- if eq .component "gateway-e2b" }}{{ include "kruntimes.e2b.host" .root }}{{ end -}}
{{- end -}}

{{/* The given host if it is an IP address. Empty otherwise. */}}
{{- define "kruntimes.asAddress" -}}
{{ regexFind "^([0-9.]+|.*:.*)$" . }}
{{- end -}}

{{- define "kruntimes.makeTls" -}}
{{- $name := include "kruntimes.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $days := int .Values.webhook.tls.validDays -}}
{{- $root := lookup "v1" "Secret" $namespace (printf "%s-ca" $name) -}}
{{- $kept := and $root (hasKey ($root.data | default dict) "tls.crt") -}}
{{- $ca := dict -}}
{{- if $kept -}}
{{- $ca = buildCustomCert (index $root.data "tls.crt") (index $root.data "tls.key") -}}
{{- else -}}
{{- $ca = genCA (printf "%s-ca" $name) $days -}}
{{- end -}}
{{- $made := dict "ca" $ca.Cert "caKey" $ca.Key -}}
{{- $components := list "webhook" "run-extension-api" -}}
{{- if .Values.console.enabled -}}
{{- $components = append $components "console" -}}
{{- end -}}
{{- if .Values.gateway.enabled -}}
{{- $components = append $components "gateway" -}}
{{- end -}}
{{- if include "kruntimes.ports.domain" . -}}
{{- $components = append $components "gateway-ports" -}}
{{- end -}}
{{- if include "kruntimes.e2b" . -}}
{{- $components = append $components "gateway-e2b" -}}
{{- end -}}
{{- range $component := $components -}}
{{- $leaf := lookup "v1" "Secret" $namespace (printf "%s-%s-tls" $name $component) -}}
{{- $host := include "kruntimes.publicHost" (dict "root" $ "component" $component) -}}
{{- if and $kept $leaf (hasKey ($leaf.data | default dict) "tls.crt") (eq $host (dig "metadata" "annotations" "kruntimes.io/host" "" $leaf)) -}}
{{- $_ := set $made $component (dict "cert" (index $leaf.data "tls.crt" | b64dec) "key" (index $leaf.data "tls.key" | b64dec)) -}}
{{- else -}}
{{- $service := printf "%s-%s.%s.svc" $name $component $namespace -}}
{{- $ip := include "kruntimes.asAddress" $host -}}
{{- $cert := genSignedCert $service (compact (list $ip)) (without (list $service (printf "%s.cluster.local" $service) $host) "" $ip) $days $ca -}}
{{- $_ := set $made $component (dict "cert" $cert.Cert "key" $cert.Key) -}}
{{- end -}}
{{- end -}}
{{ toJson $made }}
{{- end -}}

{{/* The Secret with the certificate that the chart generated for a component. Takes a dict: root, component. */}}
{{- define "kruntimes.chartTlsSecret" -}}
{{- $tls := include "kruntimes.chartTls" .root | fromJson -}}
{{- $leaf := index $tls .component -}}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ include "kruntimes.componentName" . }}-tls
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
  {{- with include "kruntimes.publicHost" . }}
  annotations: { kruntimes.io/host: {{ quote . }} }
  {{- end }}
data:
  ca.crt: {{ $tls.ca | b64enc }}
  tls.crt: {{ $leaf.cert | b64enc }}
  tls.key: {{ $leaf.key | b64enc }}
{{- end -}}

{{/* The issuer of the certificates under cert-manager, as YAML. */}}
{{- define "kruntimes.issuer" -}}
{{- with .Values.webhook.tls.issuerRef -}}
{{ toYaml . }}
{{- else -}}
name: {{ include "kruntimes.fullname" . }}-webhook
kind: Issuer
{{- end -}}
{{- end -}}

{{/* The request to cert-manager for the certificate of a component. Takes a dict: root, component. */}}
{{- define "kruntimes.certificate" -}}
{{- $service := printf "%s.%s.svc" (include "kruntimes.componentName" .) .root.Release.Namespace -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  secretName: {{ include "kruntimes.componentName" . }}-tls
  dnsNames:
    - {{ $service }}
    - {{ $service }}.cluster.local
  {{- with include "kruntimes.publicHost" . }}
  {{- if include "kruntimes.asAddress" . }}
  ipAddresses:
  {{- end }}
    - {{ quote . }}
  {{- end }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef:
    {{- include "kruntimes.issuer" .root | nindent 4 }}
{{- end -}}

{{/* The Service of a component that the API server calls. Takes a dict: root, component, port (its name in the Pod). */}}
{{- define "kruntimes.calledService" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kruntimes.componentName" . }}
  namespace: {{ .root.Release.Namespace }}
  labels:
    {{- include "kruntimes.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "kruntimes.selector" . | nindent 4 }}
  ports:
    - { name: {{ .port }}, port: 443, targetPort: {{ .port }} }
{{- end -}}
