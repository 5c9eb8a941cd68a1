{{/* The labels of an object. Takes root and name. */}}
{{- define "runtimes.labels" -}}
app.kubernetes.io/name: {{ .name }}
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/part-of: kruntimes
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
{{- end }}

{{/* The image fields of a container. Takes root and image. imageRegistry and imageTag apply only to the kruntimes images. */}}
{{- define "runtimes.image" -}}
{{- $repository := .image.repository }}
{{- $tag := .image.tag }}
{{- if hasPrefix "kruntimes/" $repository }}
{{- $tag = $tag | default .root.Values.imageTag }}
{{- with .root.Values.imageRegistry }}
{{- $repository = printf "%s/%s" (trimSuffix "/" .) ($repository | trimSuffix "/kruntimes" | replace "/" "-") }}
{{- end }}
{{- end -}}
image: {{ $repository }}{{ with .image.digest }}@{{ . }}{{ else }}:{{ $tag | default .root.Chart.AppVersion }}{{ end }}
{{- with .image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{/* The labels and annotations of a Pod, or nothing. Takes root, the Pod's values as pod, and optionally labels and annotations. */}}
{{- define "runtimes.podMetadata" -}}
{{- $metadata := dict }}
{{- range $field, $value := dict "labels" "podLabels" "annotations" "podAnnotations" }}
{{- with mergeOverwrite (dict) (get $.root.Values $value | default dict) (get $.pod $value | default dict) (get $ $field | default dict) }}
{{- $_ := set $metadata $field . }}
{{- end }}
{{- end }}
{{- with $metadata }}{{ toYaml . }}{{ end }}
{{- end }}

{{/* The pull Secrets and scheduling fields of a Pod, or nothing. Takes root, and the Pod's values as pod. */}}
{{- define "runtimes.podPlacement" -}}
{{- with .root.Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- with mergeOverwrite (dict) (.root.Values.nodeSelector | default dict) (.pod.nodeSelector | default dict) }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with concat (.root.Values.tolerations | default list) (.pod.tolerations | default list) }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .pod.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .pod.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The security contexts of a Pod and a container for the `restricted` Pod Security Standard. Both take the Pod's values. */}}
{{- define "runtimes.podSecurityContext" -}}
{{- $defaults := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- mergeOverwrite $defaults (.podSecurityContext | default dict) | toYaml }}
{{- end }}

{{- define "runtimes.securityContext" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- mergeOverwrite $defaults (.securityContext | default dict) | toYaml }}
{{- end }}

{{/* The kind of artifact store: included, s3, volume, or nothing. */}}
{{- define "runtimes.storeKind" -}}
{{- with .Values.artifacts }}
{{- $isIncluded := ternary (not .enabled) .included.enabled (kindIs "invalid" .included.enabled) }}
{{- if and $isIncluded .s3 }}
{{- fail "artifacts.s3 is set, but the release uses the included store. To use your bucket, set artifacts.enabled=true and artifacts.included.enabled=false." }}
{{- else if $isIncluded }}included
{{- else if and .enabled .s3 }}s3
{{- else if .enabled }}volume
{{- end }}
{{- end }}
{{- end }}

{{/* The name of the included store's objects. Unlike a release name, a Service name starts with a letter and has no dots. */}}
{{- define "runtimes.storeName" -}}
store-{{ .Release.Name | replace "." "-" }}
{{- end }}

{{/* A duration such as 1h30m in seconds, rounded up. */}}
{{- define "runtimes.seconds" -}}
{{- $units := dict "ms" 1 "s" 1000 "m" 60000 "h" 3600000 }}
{{- $ms := 0 }}
{{- range regexFindAll "[0-9]+[a-z]+" . -1 }}
{{- $ms = add $ms (mul (regexFind "[0-9]+" . | atoi) (get $units (regexFind "[a-z]+" .))) }}
{{- end }}
{{- div (add $ms 999) 1000 }}
{{- end }}

{{/*
How long saves can follow the store's eviction. A Runtime's Pod is evicted up to one drain timeout later, and then has a grace
period of another. Runtimes outside this release can use the store too, so the result always covers the default timeout.
*/}}
{{- define "runtimes.storeShutdownSeconds" -}}
{{- $longest := 600 }}
{{- range .Values.runtimes }}
{{- if ne .enabled false }}
{{- $drain := include "runtimes.seconds" (.drainTimeout | default "5m") }}
{{- $grace := include "runtimes.seconds" (.terminationGracePeriod | default "") }}
{{- $longest = max $longest (add (mul 2 $drain) $grace) }}
{{- end }}
{{- end }}
{{- add $longest 60 }}
{{- end }}

{{- define "runtimes.storeSecret" -}}
{{ .Values.artifacts.included.existingSecret | default (include "runtimes.storeName" .) }}
{{- end }}

{{- define "runtimes.storeSelector" -}}
app.kubernetes.io/name: artifact-store
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The Runtime that `helm test` uses, or nothing if the release has no test. The default image exists only in your registry. */}}
{{- define "runtimes.testRuntime" -}}
{{- with .Values.test }}
{{- $runtime := get $.Values.runtimes .runtime }}
{{- if and $runtime (ne $runtime.enabled false) (or $.Values.imageRegistry (ne .image.repository "kruntimes/kruntimes")) }}
{{- .runtime }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Adds the release's autoscaling to the values of a Runtime. */}}
{{- define "runtimes.applyAutoscaling" }}
{{- $shared := .root.Values.autoscaling | default dict }}
{{- $own := omit (.runtime.autoscaling | default dict) "enabled" }}
{{- $isEnabled := dig "enabled" $shared.enabled (.runtime.autoscaling | default dict) }}
{{- $_ := set .runtime "autoscaling" $own }}
{{- /* Helm removes a key from the values if its null overrides a default of the chart. */}}
{{- $hasReplicasKey := or (hasKey .runtime "replicas") (has .name (list "bash" "python" "node" "python-data")) }}
{{- $isScaledExternally := and $hasReplicasKey (kindIs "invalid" .runtime.replicas) (not $own) }}
{{- if and $isEnabled (not $isScaledExternally) }}
{{- $maxReplicas := max $shared.maxReplicas (.runtime.replicas | default 0) ($own.minReplicas | default 0) }}
{{- $_ := set .runtime "autoscaling" (merge $own (dict "maxReplicas" $maxReplicas "maxResources" (deepCopy $shared.maxResources))) }}
{{- $_ := set .runtime "isolatedPods" (merge (.runtime.isolatedPods | default dict) (dict "maxResources" (deepCopy .runtime.autoscaling.maxResources))) }}
{{- end }}
{{- end }}
