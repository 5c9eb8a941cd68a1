{{- $receiver := dict "root" . "component" "receiver" }}
{{- $account := include "kruntimes.componentName" $receiver }}
{{- range $namespace, $settings := (.Values.receiver).namespaces }}
{{- if $settings.workflows }}
---
# RBAC cannot limit the permission to create WorkflowRuns to certain Workflows, so this policy does.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $account }}-{{ $namespace }}
  labels:
    {{- include "kruntimes.labels" $receiver | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [kruntimes.io]
        apiVersions: [v1alpha1]
        operations: [CREATE]
        resources: [workflowruns]
  matchConditions:
    - name: from-the-receiver
      expression: request.userInfo.username == 'system:serviceaccount:{{ $namespace }}:{{ $account }}'
  validations:
    - expression: >-
        dyn(object.spec).all(field, field in ['workflowRef', 'inputs']) && !has(dyn(object.metadata).ownerReferences) &&
        object.spec.workflowRef.name in {{ toJson $settings.workflows }}
      message: the receiver can only start the Workflows that are listed for it, and can only set their inputs
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $account }}-{{ $namespace }}
  labels:
    {{- include "kruntimes.labels" $receiver | nindent 4 }}
spec:
  policyName: {{ $account }}-{{ $namespace }}
  validationActions: [Deny]
{{- end }}
{{- end }}
