/** The context updates that the transitions of an attempt make. */
import type { AttemptEvent } from "./events.ts";
import {
  type AttemptOutcome,
  executorRestarted,
  exitOutcome,
  failure,
  success,
  withOutputs,
  withoutOutputs,
} from "./outcome.ts";

export interface AttemptContext {
  /** Read after a successful exit, and reported with the artifacts. */
  outputs?: Record<string, string> | undefined;
  /** The outcome to report. Absent while it is undecided, or if the agent must not report anything. */
  outcome?: AttemptOutcome | undefined;
}

type Move<Type> = (context: AttemptContext, event: Extract<AttemptEvent, { type: Type }>) => AttemptContext;

export const handBack: Move<"REFUSE"> = (_, { message }) => ({ outcome: { kind: "HandedBack", message } });
export const cancel: Move<"CANCEL"> = (_, { message }) => ({ outcome: { kind: "Cancelled", message } });
export const timeOut: Move<"TIMEOUT"> = (_, { message }) => ({ outcome: failure({ reason: "Timeout", message }) });
export const pause: Move<"SAVED"> = (_, { snapshot }) => ({ outcome: { kind: "Paused", snapshot } });
export const lose: Move<"RESUME"> = () => ({ outcome: executorRestarted });
export const clearOutcome: Move<"FENCED"> = () => ({ outcome: undefined });
export const fail: Move<"FAILED"> = (_, event) => ({ outcome: failure(event) });
export const exitBadly: Move<"EXIT"> = (_, event) => ({ outcome: exitOutcome(event) });

export const keepOutputs: Move<"COLLECTED"> = (_, { outputs }) => ({ outputs });
export const succeed: Move<"COLLECTED"> = (_, { outputs }) => ({ outcome: success(outputs, []) });
export const succeedWithArtifacts: Move<"UPLOADED"> = ({ outputs = {} }, { artifactRefs }) => ({
  outcome: success(outputs, artifactRefs),
});

/** The program succeeded, but its results are invalid. */
export const failToCollect: Move<"FAILED"> = (_, event) => ({ outcome: { ...failure(event), exitCode: 0 } });
export const failToUpload: Move<"FAILED"> = ({ outputs = {} }, event) => ({
  outcome: withOutputs({ ...failure(event), exitCode: 0 }, outputs),
});

export const salvage: Move<"COLLECTED"> = ({ outcome }, { outputs }) => ({ outcome: withOutputs(outcome, outputs) });
export const failToSalvage: Move<"FAILED"> = ({ outcome }, { message }) => ({
  outcome: withoutOutputs(outcome, message),
});
