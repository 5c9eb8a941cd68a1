import { group, version } from "#api/labels.ts";
import type { AdmissionPolicy } from "./admission-policy.ts";

const hasAnnotations = (object: string) =>
  `has(${object}.spec.serviceAccount) && has(${object}.spec.serviceAccount.annotations)`;
const wanted = "object.spec.serviceAccount.annotations";
const before = "oldObject.spec.serviceAccount.annotations";

/**
 * An annotation of a ServiceAccount can select a cloud role, and the controller copies annotations with its own
 * permissions. This policy prevents privilege escalation: the author of the Runtime must be allowed to set the
 * annotations directly.
 */
export const serviceAccountPolicy: AdmissionPolicy = {
  name: "runtimes-service-account",
  description: "Setting spec.serviceAccount.annotations of a Runtime requires permission to patch its ServiceAccount.",
  rules: [{ apiGroups: [group], apiVersions: [version], operations: ["CREATE", "UPDATE"], resources: ["runtimes"] }],
  matchConditions: [{ name: "has-annotations", expression: hasAnnotations("object") }],
  variables: [
    {
      name: "mayPatch",
      expression:
        "authorizer.group('').resource('serviceaccounts').namespace(request.namespace).name('runtime-' + object.metadata.name).check('patch').allowed()",
    },
  ],
  validations: [
    {
      expression: `${wanted}.all(k, request.operation == 'UPDATE' && ${hasAnnotations("oldObject")} && k in ${before} && ${wanted}[k] == ${before}[k]) || variables.mayPatch`,
      messageExpression:
        "request.userInfo.username + ' may not set spec.serviceAccount.annotations: this requires the verb patch on ServiceAccount runtime-' + object.metadata.name",
      reason: "Forbidden",
    },
  ],
  auditAnnotations: [],
};
