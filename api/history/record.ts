/**
 * The history of an object is `status.history`, followed by the later transitions that its timestamps imply. A writer
 * therefore stores nothing while the timestamps describe its transitions exactly. Otherwise, it stores every transition
 * that is known.
 *
 * The same rule reads stored objects from before commit e3f56b6, which have only timestamps. The order does not depend
 * on the clocks of different writers.
 */
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import type { Transition } from "../kinds/history.ts";
import { impliedTransitions, type KindWithHistory, type ObjectsWithHistory } from "./implied.ts";
import { maxHistory } from "./limit.ts";

/**
 * The status fields that hold the history. A WorkflowAction has neither, because its timestamp implies its only
 * transition.
 */
export interface StoredHistory {
  readonly phase?: string;
  readonly history?: Transition[];
  readonly droppedTransitions?: number;
}

/** Returns every known transition of the object that has not been dropped, oldest first. */
export function knownTransitions<Kind extends KindWithHistory>(
  kind: Kind,
  object: ObjectsWithHistory[Kind],
): Transition[] {
  const { history = [], droppedTransitions = 0 }: StoredHistory = object.status ?? {};
  const implied = impliedTransitions(kind, object);
  const lastStored = implied.findLastIndex(({ to, time }) =>
    history.some((each) => each.to === to && each.time === time),
  );
  const later = implied.slice(lastStored + 1);
  if (droppedTransitions === 0 || lastStored >= 0) return [...history, ...later];

  // The timestamps can outlive the entries that were dropped.
  const oldest = parseTime(history[0]?.time) ?? 0;
  return [...history, ...later.filter(({ time }) => (parseTime(time) ?? 0) > oldest)];
}

/** Returns `status` with the history that results from adding `transitions` to the history of `object`. */
export function addTransitions<Kind extends KindWithHistory, Status extends StoredHistory>(
  kind: Kind,
  object: ObjectsWithHistory[Kind],
  status: Status,
  transitions: readonly Transition[],
): Status {
  if (transitions.length === 0) return status;

  // The new status shows the reason for a failure, but a retry will remove it from there.
  const implied = impliedTransitions(kind, { ...object, status });
  const added = transitions.map((transition) => {
    const { reason } = implied.find(({ to, time }) => to === transition.to && time === transition.time) ?? {};
    return reason === undefined ? transition : { ...transition, reason };
  });
  const combined = [...knownTransitions(kind, object), ...added];
  if (jsonEqual(knownTransitions(kind, { ...object, status }), combined)) return status;

  const dropped = (status.droppedTransitions ?? 0) + Math.max(0, combined.length - maxHistory);
  return { ...status, history: combined.slice(-maxHistory), ...(dropped > 0 && { droppedTransitions: dropped }) };
}
