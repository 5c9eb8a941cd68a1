{{- define "kruntimes.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- else if contains "kruntimes" .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-kruntimes" .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- define "kruntimes.image" -}}
{{- with .Values.image -}}
{{- if .digest -}}
{{ .repository }}@{{ .digest }}
{{- else -}}
{{ .repository }}:{{ .tag | default $.Chart.AppVersion }}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The labels that select a component's Pods. Takes a dict: root, component. */}}
{{- define "kruntimes.selector" -}}
app.kubernetes.io/name: kruntimes
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end -}}

{{- define "kruntimes.labels" -}}
{{ include "kruntimes.selector" . }}
app.kubernetes.io/part-of: kruntimes
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The name of a component's objects. Takes a dict: root, component. */}}
{{- define "kruntimes.componentName" -}}
{{ include "kruntimes.fullname" .root }}-{{ .component }}
{{- end -}}

{{/* The ClusterRole that the controller binds the agents of each Runtime to. */}}
{{- define "kruntimes.agentRole" -}}
{{ include "kruntimes.fullname" . }}-agent
{{- end -}}

{{- define "kruntimes.username" -}}
system:serviceaccount:{{ .root.Release.Namespace }}:{{ include "kruntimes.componentName" . }}
{{- end -}}

{{/* The flag that identifies this installation to the controller, the agents and the components that call agents. */}}
{{- define "kruntimes.installationFlag" -}}
--installation={{ .Release.Namespace }}/{{ include "kruntimes.fullname" . }}
{{- end -}}

{{/*
Not empty if this release installs the CRDs, admission control, the scheduler and the controller. Only one release in a cluster can,
because the policies of each release would reject the other's writes.
*/}}
{{- define "kruntimes.hasControlPlane" -}}
{{- $own := printf "%s/%s" .Release.Namespace .Release.Name }}
{{- $owners := list }}
{{- range (lookup "admissionregistration.k8s.io/v1" "ValidatingWebhookConfiguration" "" "").items }}
{{- $release := dig "annotations" "meta.helm.sh/release-name" "" .metadata }}
{{- if and $release (eq (dig "labels" "app.kubernetes.io/part-of" "" .metadata) "kruntimes") }}
{{- $owners = append $owners (printf "%s/%s" (index .metadata.annotations "meta.helm.sh/release-namespace") $release) }}
{{- end }}
{{- end }}
{{- if and (dig "controlPlane" "enabled" true .Values.AsMap) (or (has $own $owners) (not $owners)) }}true{{ end }}
{{- end -}}

{{/* The plural names of all kruntimes resources, separated by commas. They are taken from the file names of the generated CRDs. */}}
{{- define "kruntimes.resources" -}}
{{- $all := list }}
{{- range $path, $_ := .Files.Glob "generated/crds/*.yaml" }}
{{- $all = append $all (base $path | trimPrefix "kruntimes.io_" | trimSuffix ".yaml") }}
{{- end }}
{{- join ", " $all }}
{{- end -}}

{{/*
The selector of an additional Service for a component. AKS Deployment Safeguards reject Services that have the same selector, so each
one adds other labels. Pods have always had these labels, so an upgrade does not interrupt traffic. Takes a dict: root, component, by
(a list of label names without their prefix), and optionally valuesKey.
*/}}
{{- define "kruntimes.uniqueSelector" -}}
{{- $podLabels := (index .root.Values (.valuesKey | default .component)).podLabels | default dict }}
{{- $labels := merge (dict) $podLabels (include "kruntimes.labels" . | fromYaml) }}
{{- include "kruntimes.selector" . }}
{{- range .by }}
{{ pick $labels (printf "app.kubernetes.io/%s" .) | toYaml }}
{{- end }}
{{- end -}}

{{/* The YAML of rbac.clientSubjects, or nothing if the list is empty. */}}
{{- define "kruntimes.clientSubjects" -}}
{{- with .Values.rbac.clientSubjects }}{{ toYaml . }}{{ end }}
{{- end -}}

{{/* The network settings of a component, as JSON with enabled (the host network), port and metricsPort. Takes a list: root, values key. */}}
{{- define "kruntimes.network" -}}
{{- $isWebhook := eq (last .) "webhook" }}
{{- $port := $isWebhook | ternary 9443 8443 }}
{{- $given := dig (last .) "hostNetwork" (dict) (first .).Values.AsMap }}
{{- if $given.enabled }}
{{- merge (dict) $given (dict "port" $port "metricsPort" ($isWebhook | ternary 9480 8480)) | toJson }}
{{- else }}
{{- dict "enabled" false "port" $port "metricsPort" 8080 | toJson }}
{{- end }}
{{- end -}}
