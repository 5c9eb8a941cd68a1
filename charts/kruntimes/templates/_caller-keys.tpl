{{/* The ConfigMap in which the replicas of a component that calls agents publish their key fingerprints. Takes a dict: root, component. */}}
{{- define "kruntimes.callerKeys" -}}
{{- $name := printf "%s-keys" (include "kruntimes.componentName" .) }}
{{- $metadata := dict "name" $name "namespace" .root.Release.Namespace "labels" (include "kruntimes.labels" . | fromYaml) | toYaml | nindent 2 -}}
apiVersion: v1
kind: ConfigMap
metadata:{{ $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:{{ $metadata }}
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: [get] }
---
# Agents can run in any namespace, and fingerprints are not secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:{{ $metadata }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:serviceaccounts" }
{{- end -}}

{{/* Only the component itself can write its fingerprints. */}}
{{- define "kruntimes.callerKeyRules" -}}
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "kruntimes.componentName" . }}-keys]
  verbs: [get, patch]
{{- end -}}
