{{- if .Values.runExtensionAPI.enabled }}
{{- $api := dict "root" . "component" "run-extension-api" }}
{{- $groups := list "logs.kruntimes.io" "sessions.kruntimes.io" "functions.kruntimes.io" "uploads.kruntimes.io" "results.kruntimes.io" "artifacts.kruntimes.io" }}
{{- if (.Values.archive).secretName }}
{{- $groups = append $groups "archive.kruntimes.io" }}
{{- end }}
{{- range $groups }}
{{- $name := printf "v1alpha1.%s" . }}
{{- $existing := lookup "apiregistration.k8s.io/v1" "APIService" "" $name }}
{{- if $existing }}
{{- $annotations := $existing.metadata.annotations | default dict }}
{{- $owner := printf "%s/%s" (index $annotations "meta.helm.sh/release-namespace" | default "") (index $annotations "meta.helm.sh/release-name" | default "") }}
{{- if ne $owner (printf "%s/%s" $.Release.Namespace $.Release.Name) }}
{{- fail (printf "APIService %s belongs to %s: only one release in a cluster can own it. Set runExtensionAPI.enabled=false for this release. The existing APIService serves the logs of all Runs" $name (eq $owner "/" | ternary "no Helm release" (printf "release %s" $owner))) }}
{{- end }}
{{- end }}
{{- end }}
{{- $source := .Values.webhook.tls.source }}
{{- $caBundle := "" }}
{{- if eq $source "chart" }}
{{- $caBundle = (include "kruntimes.chartTls" . | fromJson).ca }}
{{ include "kruntimes.chartTlsSecret" $api }}
{{- else if eq $source "cert-manager" }}
{{ include "kruntimes.certificate" $api }}
{{- else }}
{{- $caBundle = .Values.runExtensionAPI.tls.caBundle | default .Values.webhook.tls.caBundle }}
{{- end }}
{{- range $groups }}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1alpha1.{{ . }}
  labels:
    {{- include "kruntimes.labels" $api | nindent 4 }}
  {{- if eq $source "cert-manager" }}
  annotations:
    cert-manager.io/inject-ca-from: {{ $.Release.Namespace }}/{{ include "kruntimes.componentName" $api }}
  {{- end }}
spec:
  group: {{ . }}
  version: v1alpha1
  # A low priority, so that `kubectl get runs` resolves to the kruntimes.io group.
  groupPriorityMinimum: 100
  versionPriority: 100
  {{- with $caBundle }}
  caBundle: {{ b64enc . }}
  {{- end }}
  service: { name: {{ include "kruntimes.componentName" $api }}, namespace: {{ $.Release.Namespace }}, port: 443 }
{{- end }}
{{- end }}
