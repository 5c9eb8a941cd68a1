import type { ObjectsWithHistory } from "#api/history/implied.ts";
import { addTransitions, type StoredHistory } from "#api/history/record.ts";
import { timestamp } from "#util/time.ts";
import type { TakenTransition } from "./settle.ts";

/**
 * Adds the transitions of one reconcile to the history in `status`. The result is stored by the write that changes the
 * phase, so the history and the phase cannot disagree after a crash or a conflict.
 *
 * @param object the object as it was read, before the transitions
 * @param now the time of the events, in milliseconds since the epoch
 */
export function withHistory<
  Kind extends Exclude<keyof ObjectsWithHistory, "WorkflowAction">,
  Status extends StoredHistory,
>(
  kind: Kind,
  object: ObjectsWithHistory[Kind],
  status: Status,
  taken: readonly TakenTransition[],
  now: number,
): Status {
  const transitions = taken.map((transition) => ({ ...transition, time: timestamp(now) }));
  return addTransitions(kind, object, status, transitions);
}
