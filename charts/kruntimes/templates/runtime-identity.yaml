{{- $fullname := include "kruntimes.fullname" . }}
{{- $name := printf "%s-runtime-identity" $fullname }}
{{- $labels := include "kruntimes.labels" (dict "root" . "component" "policies") }}
# The author of a Runtime chooses the code that receives its tokens. Every release installs this policy, to protect its own accounts.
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
        resources: [runtimes]
  matchConditions:
    - name: changes-a-runtime-with-an-identity
      expression: has(object.spec.identity) && (request.operation == 'CREATE' || object.spec != oldObject.spec)
  variables:
    - name: account
      expression: object.spec.identity.serviceAccountName
  validations:
    - expression: >-
        !variables.account.startsWith('runtime-') && variables.account != '{{ $fullname }}-receiver' &&
        !(request.namespace == '{{ .Release.Namespace }}' && variables.account.startsWith('{{ $fullname }}-'))
      message: spec.identity.serviceAccountName is reserved for kruntimes; create a separate ServiceAccount for your programs
      reason: Forbidden
    - expression: >-
        authorizer.group('').resource('serviceaccounts').subresource('token').namespace(request.namespace).name(variables.account).check('create').allowed()
      messageExpression: >-
        request.userInfo.username + ' may not create or change a Runtime with this spec.identity: this requires the verb create on serviceaccounts/token for ' + variables.account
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
