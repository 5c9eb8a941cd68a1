{{- range $name, $runtime := .Values.runtimes }}
{{- if ne $runtime.enabled false }}
{{- $runtime = deepCopy $runtime }}
{{- /* "external" means null. Unlike null, it also replaces a number that an upgrade reuses. */}}
{{- if eq (toString $runtime.replicas) "external" }}{{ $_ := set $runtime "replicas" nil }}{{ end }}
{{- include "runtimes.applyAutoscaling" (dict "root" $ "name" $name "runtime" $runtime) }}
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "runtimes.labels" (dict "root" $ "name" $name) | nindent 4 }}
    helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
spec:
  {{- /* Without the field, an external autoscaler such as KEDA owns it. */}}
  {{- if not (or (kindIs "invalid" $runtime.replicas) (hasKey ($runtime.autoscaling | default dict) "minReplicas")) }}
  replicas: {{ $runtime.replicas }}
  {{- end }}
  {{- range $field := list "autoscaling" "isolatedPods" "rollout" "disruptionBudget" "agent" "defaultJobRequests" "defaultLimits" "identity" }}
  {{- with get $runtime $field }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- if $runtime.defaultProbes }}
  defaultProbes: true
  {{- end }}
  {{- with $runtime.confinement | default $.Values.confinement }}
  confinement: {{ . }}
  {{- end }}
  server:
    interpreter: {{ $runtime.interpreter | default "bash" }}
  capacity:
    resources: { runs: {{ $runtime.runs | default 2 }}{{ range $resource, $amount := $runtime.capacity }}, {{ quote $resource }}: {{ toJson $amount }}{{ end }} }
  {{- with $runtime.workspace }}
  workspace:
    {{- /* Helm merges the default emptyDir into another volume source. */}}
    {{- omit . "emptyDir" | default . | toYaml | nindent 4 }}
  {{- end }}
  {{- with $store := include "runtimes.storeKind" $ }}
  saveWorkspaces: {{ $.Values.artifacts.saveWorkspaces | default false }}
  artifactStore:
    {{- if not (kindIs "invalid" $.Values.artifacts.logBudgetBytes) }}
    logBudgetBytes: {{ int64 $.Values.artifacts.logBudgetBytes }}
    {{- end }}
    {{- with $.Values.artifacts.artifactRetention }}
    artifactRetention: {{ quote . }}
    {{- end }}
    {{- with $.Values.artifacts.maxArtifactBytes }}
    maxArtifactBytes: {{ int64 . }}
    {{- end }}
    {{- if not (kindIs "invalid" $.Values.artifacts.cacheBudgetBytes) }}
    cacheBudgetBytes: {{ int64 $.Values.artifacts.cacheBudgetBytes }}
    {{- end }}
    {{- if not (kindIs "invalid" $.Values.artifacts.installationBudgetBytes) }}
    installationBudgetBytes: {{ int64 $.Values.artifacts.installationBudgetBytes }}
    {{- end }}
    {{- if not (kindIs "invalid" $.Values.artifacts.failedJobBudgetBytes) }}
    failedJobBudgetBytes: {{ int64 $.Values.artifacts.failedJobBudgetBytes }}
    {{- end }}
    {{- if eq $store "included" }}
    driver: S3
    s3:
      bucket: artifacts
      endpoint: http://{{ include "runtimes.storeName" $ }}.{{ $.Release.Namespace }}.svc:7070
      credentialsSecretName: {{ include "runtimes.storeSecret" $ }}
    {{- else if eq $store "s3" }}
    driver: S3
    s3:
      {{- toYaml $.Values.artifacts.s3 | nindent 6 }}
    {{- else }}
    driver: Filesystem
    filesystem: { volumeClaimName: {{ $.Values.artifacts.claimName }} }
    {{- end }}
  {{- end }}
  {{- with ($runtime.serviceAccount).annotations }}
  serviceAccount:
    annotations:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  {{- with $runtime.secrets }}
  secrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $runtime.configMaps }}
  configMaps:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $runtime.terminationGracePeriod }}
  terminationGracePeriod: {{ . }}
  {{- end }}
  {{- with $runtime.drainTimeout }}
  drain: { timeout: {{ . }} }
  {{- end }}
  template:
    {{- with include "runtimes.podMetadata" (dict "root" $ "pod" $runtime) }}
    metadata:
      {{- . | nindent 6 }}
    {{- end }}
    spec:
      {{- with include "runtimes.podPlacement" (dict "root" $ "pod" $runtime) | trim }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with $runtime.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $runtime.runtimeClassName }}
      runtimeClassName: {{ . }}
      {{- end }}
      {{- with $runtime.podSecurityContext }}
      securityContext:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $runtime.volumes }}
      volumes:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: runtime
          {{- include "runtimes.image" (dict "root" $ "image" $runtime.image) | nindent 10 }}
          {{- range $field := list "env" "volumeMounts" "resources" "securityContext" }}
          {{- with get $runtime $field }}
          {{ $field }}:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- end }}
{{- end }}
{{- end }}
