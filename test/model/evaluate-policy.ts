/** Evaluates an admission policy the way an API server does. */
import { CelError, evaluateCel } from "#apiserver/crd/cel.ts";
import { admissionPolicies } from "#machines/policies/index.ts";

const controller = "system:serviceaccount:kruntimes:controller";
const policies = admissionPolicies({
  scheduler: "system:serviceaccount:kruntimes:scheduler",
  controller,
  release: { namespace: "kruntimes", name: "k" },
});

export interface Write {
  readonly operation?: "CREATE" | "UPDATE" | "DELETE";
  readonly resource: string;
  readonly namespace?: string;
  readonly username?: string;
  /** The Pod that the requester's token is bound to; `null` for none. */
  readonly pod?: { readonly name: string; readonly uid: string } | null;
  /** The result of the permission checks in the policy's variables. */
  readonly isAuthorized?: boolean;
  readonly object?: object;
  readonly oldObject?: object;
}

/** Returns the messages of the validations that fail. Match conditions that check a permission count as met. */
export function denials(name: string, write: Write): string[] {
  const { operation = "CREATE", resource, namespace = "n", username = controller, isAuthorized = false } = write;
  const { pod = { name: "own-pod", uid: "own-uid" }, object = null, oldObject = null } = write;
  const policy = policies.find((policy) => policy.name === name);
  if (policy === undefined) throw new RangeError(name);

  const extra = pod && {
    "authentication.kubernetes.io/pod-name": [pod.name],
    "authentication.kubernetes.io/pod-uid": [pod.uid],
  };
  const request = { operation, namespace, resource: { resource }, userInfo: { username, ...(extra && { extra }) } };
  const evaluate = (expression: string, variables: object): unknown => {
    try {
      return evaluateCel(expression, { request, object, oldObject, variables });
    } catch (error) {
      if (error instanceof CelError) return undefined;
      throw error;
    }
  };

  const conditions = policy.matchConditions.filter(({ expression }) => !expression.includes("authorizer"));
  if (conditions.some(({ expression }) => evaluate(expression, {}) === false)) return [];

  const variables: Record<string, unknown> = {};
  for (const { name: variable, expression } of policy.variables) {
    variables[variable] = expression.includes("authorizer") ? isAuthorized : evaluate(expression, variables);
  }

  return policy.validations
    .filter(({ expression }) => evaluate(expression, variables) !== true)
    .map(({ messageExpression }) => String(evaluate(messageExpression, variables)));
}
