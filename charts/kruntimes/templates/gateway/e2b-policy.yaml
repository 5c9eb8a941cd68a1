{{- if include "kruntimes.e2b" . }}
{{- $name := printf "%s-gateway-resume" (include "kruntimes.fullname" .) }}
{{- $gateway := dict "root" . "component" "gateway" }}
# RBAC cannot limit the gateway's permission to patch Runs to certain Runs or fields, so this policy does.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "kruntimes.labels" $gateway | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [kruntimes.io]
        apiVersions: [v1alpha1]
        operations: [UPDATE]
        resources: [runs]
  matchConditions:
    - name: from-the-gateway
      expression: request.userInfo.username == '{{ include "kruntimes.username" $gateway }}'
  validations:
    - expression: >-
        has(oldObject.metadata.labels) && 'e2b.kruntimes.io/auto-resume' in oldObject.metadata.labels &&
        !(has(object.spec.paused) && object.spec.paused)
        {{- range $part, $free := dict "spec" "['paused', 'timeout']" "metadata" "['generation', 'managedFields']" }}
        {{- $new := printf "dyn(object.%s)" $part }}
        {{- $old := printf "dyn(oldObject.%s)" $part }}
        && {{ $new }}.all(key, key in {{ $free }} || key in {{ $old }})
        && {{ $old }}.all(key, key in {{ $free }} || (key in {{ $new }} && {{ $new }}[key] == {{ $old }}[key]))
        {{- end }}
      message: the gateway can only resume E2B sandboxes that have autoResume, and change their timeout
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "kruntimes.labels" $gateway | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
