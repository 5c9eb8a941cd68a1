{{- if include "kruntimes.hasControlPlane" . }}
{{- $name := printf "%s-requester" (include "kruntimes.fullname" .) }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "policies") }}
# Gates trust spec.requester, so this policy is always installed. It prevents forged values even while the webhook is unavailable.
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
        operations: [CREATE]
        resources: [workflowactions]
  validations:
    - expression: >-
        !has(object.spec.requester) || (object.spec.requester.username == request.userInfo.username &&
        (!has(object.spec.requester.groups) || object.spec.requester.groups.all(group, group in request.userInfo.groups)))
      message: spec.requester does not match your user and groups; remove it from your manifest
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
