{{- if and .Values.artifacts.enabled (not .Values.artifacts.s3) .Values.artifacts.create }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Values.artifacts.claimName }}
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/name: artifacts
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/part-of: kruntimes
    app.kubernetes.io/managed-by: {{ .Release.Service }}
  annotations:
    # Uninstalling the release must not delete artifacts.
    helm.sh/resource-policy: keep
spec:
  accessModes:
    {{- toYaml .Values.artifacts.accessModes | nindent 4 }}
  resources:
    requests: { storage: {{ .Values.artifacts.size }} }
  {{- with .Values.artifacts.storageClassName }}
  storageClassName: {{ . }}
  {{- end }}
{{- end }}
