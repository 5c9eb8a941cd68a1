{{- if and .Values.artifacts.enabled (not .Values.artifacts.s3) .Values.artifacts.chown }}
{{- $labels := dict "app.kubernetes.io/name" "artifacts-owner" "app.kubernetes.io/instance" .Release.Name "app.kubernetes.io/part-of" "kruntimes" "app.kubernetes.io/managed-by" .Release.Service }}
# Makes the user of Runtime Pods the owner of the volume, because fsGroup does not apply to volumes that several nodes write to.
apiVersion: batch/v1
kind: Job
metadata:
  name: artifacts-owner
  namespace: {{ .Release.Namespace }}
  labels:
    {{- toYaml $labels | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- toYaml $labels | nindent 8 }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsUser: 0
        runAsGroup: 0
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: chown
          {{- with .Values.runtimes.bash.image }}
          image: {{ .repository }}{{ if .digest }}@{{ .digest }}{{ else }}:{{ .tag | default $.Chart.AppVersion }}{{ end }}
          {{- with .pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          {{- end }}
          command: [chown, "65532:65532", /artifacts]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN] }
          resources:
            requests: { cpu: 50m, memory: 64Mi }
            limits: { memory: 64Mi }
          volumeMounts:
            - { name: artifacts, mountPath: /artifacts }
      volumes:
        - name: artifacts
          persistentVolumeClaim: { claimName: {{ .Values.artifacts.claimName }} }
{{- end }}
