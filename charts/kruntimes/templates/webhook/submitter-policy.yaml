{{- if include "kruntimes.hasControlPlane" . }}
{{- $name := printf "%s-submitter" (include "kruntimes.fullname" .) }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "policies") }}
{{- $submitter := include "kruntimes.celAnnotation" (list "object" "kruntimes.io/submitter") }}
{{- $group := include "kruntimes.celAnnotation" (list "object" "kruntimes.io/share-group") }}
{{- $controller := include "kruntimes.username" (dict "root" . "component" "controller") }}
{{- $resources := .Files.Get "generated/policies/resources.yaml" | fromYaml }}
{{- /* If no webhook records submitters, users who named themselves would get a second share. */}}
{{- $allowed := ternary "['', request.userInfo.username]" "['']" (not (empty (include "kruntimes.webhook.mutates" .))) }}
# The scheduler shares slots by these annotations. This policy prevents forged values even while the webhook is unavailable.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [kruntimes.io]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        # Gates rely on the submitter of a WorkflowRun, so it is always protected.
        resources: [{{ ternary (join ", " $resources.submitter) "workflowruns" .Values.policies.enabled }}]
  variables:
    - name: isNew
      expression: request.operation == 'CREATE' || {{ include "kruntimes.hasNewAuthor" . }}
  validations:
    - expression: >-
        !variables.isNew || request.userInfo.username == '{{ $controller }}' ||
        ({{ $submitter }} in {{ $allowed }} && {{ $group }} == '')
      message: the annotations kruntimes.io/submitter and kruntimes.io/share-group are set by kruntimes; remove them from your manifest
      reason: Forbidden
    - expression: >-
        variables.isNew || ({{ include "kruntimes.keepsShare" . }})
      message: the annotations kruntimes.io/submitter and kruntimes.io/share-group cannot be changed; keep their current values
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- $labels | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
