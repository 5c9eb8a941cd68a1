/** Shared building blocks for admission policies. */

export interface Validation {
  readonly expression: string;
  readonly messageExpression: string;
  readonly reason: "Forbidden";
}

/** Which writes a policy is about. */
export interface ResourceRule {
  readonly apiGroups: readonly string[];
  readonly apiVersions: readonly string[];
  readonly operations: readonly ("CREATE" | "UPDATE" | "DELETE")[];
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
}

/** admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy, as far as it is used here. */
export interface AdmissionPolicy {
  readonly name: string;
  readonly description: string;
  readonly rules: readonly ResourceRule[];
  readonly matchConditions: readonly { readonly name: string; readonly expression: string }[];
  readonly variables: readonly { readonly name: string; readonly expression: string }[];
  readonly validations: readonly Validation[];
  /** Annotations for the API server's audit log. Empty values are omitted. */
  readonly auditAnnotations: readonly { readonly key: string; readonly valueExpression: string }[];
}

/** Quotes a string for CEL. The string must not contain quotes or backslashes. */
export function quoted(text: string): string {
  if (/['\\]/.test(text)) throw new RangeError(`${text} would need escaping`);
  return `'${text}'`;
}

/** Returns CEL for a list or map that defaults to empty if it is absent. */
export const orEmpty = (path: string, empty: "[]" | "{}"): string => `(has(${path}) ? ${path} : ${empty})`;

/** The extra fields that Kubernetes adds to the user of a token that is bound to a Pod. */
const podName = "authentication.kubernetes.io/pod-name";
export const podUid = "authentication.kubernetes.io/pod-uid";

/**
 * CEL: whether the requester's token is bound to the Pod with this name and UID. Both arguments are CEL expressions.
 */
export const isAgentOf = (name: string, uid: string): string =>
  `has(request.userInfo.extra) && ${quoted(podName)} in request.userInfo.extra && ${quoted(podUid)} in request.userInfo.extra` +
  ` && request.userInfo.extra[${quoted(podName)}] == [${name}] && request.userInfo.extra[${quoted(podUid)}] == [${uid}]`;

/** Returns the CEL conditions under which an update changes only these keys of the labels or annotations. */
export const changesOnly = (field: string, keys: readonly string[]): string[] => {
  const after = orEmpty(`object.metadata.${field}`, "{}");
  const before = orEmpty(`oldObject.metadata.${field}`, "{}");
  return [
    [after, before],
    [before, after],
  ].map(
    ([left, right]) =>
      `${left}.all(k, k in [${keys.map(quoted).join(", ")}] || (k in ${right} && ${left}[k] == ${right}[k]))`,
  );
};
