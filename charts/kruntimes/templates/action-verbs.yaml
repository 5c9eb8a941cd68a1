{{- if include "kruntimes.hasControlPlane" . }}
{{- if .Values.policies.workflowActionVerbs }}
{{- $name := printf "%s-workflowactions-verbs" (include "kruntimes.fullname" .) }}
# To create a WorkflowAction, a user needs the matching verb on the WorkflowRun: suspend, resume, stop, terminate, retry or skip.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "policies") | nindent 4 }}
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
        authorizer.group('kruntimes.io').resource('workflowruns').namespace(request.namespace).name(object.spec.workflowRef.name).check(object.spec.action.lowerAscii()).allowed()
      messageExpression: >-
        request.userInfo.username + ' may not ' + object.spec.action.lowerAscii() + ' WorkflowRun ' + object.spec.workflowRef.name
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "kruntimes.labels" (dict "root" . "component" "policies") | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
{{- end }}
