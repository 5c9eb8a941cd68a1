import { type LabelRequirement, matchesAll, requirementsOf } from "#api/kubernetes/label-selector.ts";
import { isObject, isStringMap } from "../json.ts";

/**
 * Whether a metav1.LabelSelector matches these labels. An empty selector matches nothing here: the API server rejects
 * an empty selector in a workload, because it would match everything.
 */
export function selects(selector: unknown, labels: unknown): boolean {
  if (!isObject(selector)) return false;

  const { matchLabels = {}, matchExpressions = [] } = selector;
  if (!isStringMap(matchLabels) || !Array.isArray(matchExpressions) || !matchExpressions.every(isExpression))
    return false;

  const requirements = requirementsOf({ matchLabels, matchExpressions });
  return requirements.length > 0 && matchesAll(requirements, isStringMap(labels) ? labels : undefined);
}

const operators: readonly unknown[] = ["In", "NotIn", "Exists", "DoesNotExist"];

const isExpression = (value: unknown): value is LabelRequirement =>
  isObject(value) &&
  typeof value.key === "string" &&
  operators.includes(value.operator) &&
  (value.values === undefined || Array.isArray(value.values));
