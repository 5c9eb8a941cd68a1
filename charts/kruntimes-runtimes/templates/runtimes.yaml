{{- range $name, $runtime := .Values.runtimes }}
{{- if ne $runtime.enabled false }}
---
apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    app.kubernetes.io/name: {{ $name }}
    app.kubernetes.io/instance: {{ $.Release.Name }}
    app.kubernetes.io/part-of: kruntimes
    app.kubernetes.io/managed-by: {{ $.Release.Service }}
    helm.sh/chart: {{ printf "%s-%s" $.Chart.Name $.Chart.Version | replace "+" "_" }}
spec:
  {{- if not (hasKey ($runtime.autoscaling | default dict) "minReplicas") }}
  replicas: {{ ternary 1 $runtime.replicas (kindIs "invalid" $runtime.replicas) }}
  {{- end }}
  {{- with $runtime.autoscaling }}
  autoscaling:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $runtime.isolatedPods }}
  isolatedPods:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  server:
    interpreter: {{ $runtime.interpreter | default "bash" }}
  capacity:
    resources: { runs: {{ $runtime.runs | default 2 }} }
  {{- with $runtime.workspace }}
  workspace:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if $.Values.artifacts.enabled }}
  artifactStore:
    {{- if not (kindIs "invalid" $.Values.artifacts.logBudgetBytes) }}
    logBudgetBytes: {{ int64 $.Values.artifacts.logBudgetBytes }}
    {{- end }}
    {{- with $.Values.artifacts.s3 }}
    driver: S3
    s3:
      {{- toYaml . | nindent 6 }}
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
  {{- with $runtime.drainTimeout }}
  drain: { timeout: {{ . }} }
  {{- end }}
  template:
    spec:
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with $runtime.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $runtime.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $runtime.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $runtime.runtimeClassName }}
      runtimeClassName: {{ . }}
      {{- end }}
      containers:
        - name: runtime
          {{- with $runtime.image }}
          {{- if .digest }}
          image: {{ .repository }}@{{ .digest }}
          {{- else }}
          image: {{ .repository }}:{{ .tag | default $.Chart.AppVersion }}
          {{- end }}
          {{- with .pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          {{- end }}
          {{- with $runtime.env }}
          env:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- with $runtime.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
{{- end }}
{{- end }}
