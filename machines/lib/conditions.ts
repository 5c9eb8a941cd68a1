import type { Condition } from "#api/meta.ts";
import { type ConditionState, findCondition, setCondition } from "#api/status/conditions.ts";

type WithConditions = { readonly conditions?: Condition[] };

/** Returns whether setting the condition would change it. */
export function conditionChanged(fields: WithConditions, condition: ConditionState): boolean {
  const old = findCondition(fields.conditions, condition.type);
  return old?.status !== condition.status || old.reason !== condition.reason || old.message !== condition.message;
}

export function withCondition<Fields extends WithConditions>(
  fields: Fields,
  condition: ConditionState,
  now: number,
): Fields {
  return { ...fields, conditions: [...setCondition(fields.conditions, condition, now)] };
}
