import { findCondition } from "#api/conditions.ts";
import type { RuntimeStatus } from "#api/kinds/runtime.ts";
import type { Condition } from "#api/meta.ts";

export interface PoolEvent {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

/** Returns the Events for a status change. They report when a problem or a rollout begins and ends. */
export function eventsOf(old: RuntimeStatus | undefined, status: RuntimeStatus): PoolEvent[] {
  const found: PoolEvent[] = [];
  const now = (type: string) => findCondition(status.conditions as readonly Condition[] | undefined, type);
  const before = (type: string) => findCondition(old?.conditions as readonly Condition[] | undefined, type);

  const problem = now("Degraded");
  const previousProblem = before("Degraded");
  if (problem?.status === "True" && problem.message !== previousProblem?.message) {
    found.push({ type: "Warning", reason: problem.reason, message: problem.message });
  } else if (problem?.status === "False" && previousProblem?.status === "True") {
    found.push({ type: "Normal", reason: problem.reason, message: problem.message });
  }

  const rollout = now("Progressing");
  const rolloutBefore = before("Progressing");
  if (rollout !== undefined && rolloutBefore !== undefined && rollout.status !== rolloutBefore.status) {
    found.push({ type: "Normal", reason: rollout.reason, message: rollout.message });
  }
  return found;
}
