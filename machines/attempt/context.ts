/** The context of an attempt, and the updates that its transitions make. */
import type { AttemptEvent, Kill } from "./events.ts";
import {
  type AttemptOutcome,
  executorRestarted,
  exitOutcome,
  failure,
  isSaved,
  success,
  withArtifacts,
  withOutputs,
  withoutOutputs,
} from "./outcome.ts";

export interface AttemptContext {
  /** Read after a successful exit, and reported with the artifacts. */
  outputs?: Record<string, string> | undefined;
  /** The outcome to report. Absent while it is undecided, or if the agent must not report anything. */
  outcome?: AttemptOutcome | undefined;
  /** The message of the first request to terminate the Run. */
  termination?: string | undefined;
  /** Describes how the program ended when it was killed. */
  howKilled?: string | undefined;
}

/** Explains the kill that an event causes. */
export function killOf({ termination, outcome }: AttemptContext, event: AttemptEvent): Kill {
  if (event.type === "LIMIT_EXCEEDED") return { cause: "cancelled", message: event.message };
  if (event.type === "TIMEOUT" && !event.isExpiry)
    return { cause: "timed-out", message: "the session has ended, because it timed out" };

  return {
    cause: "cancelled",
    message: termination ?? (isSaved(outcome) ? "the session was paused" : "the session has ended"),
  };
}

type Update<Type> = (context: AttemptContext, event: Extract<AttemptEvent, { type: Type }>) => AttemptContext;

export const handBack: Update<"REFUSE"> = (_, { message }) => ({ outcome: { kind: "HandedBack", message } });
export const noteTermination: Update<"CANCEL"> = (_, { message }) => ({ termination: message });
export const cancel: Update<"CANCEL"> = (_, { message }) => ({
  termination: message,
  outcome: { kind: "Cancelled", message },
});
export const cancelAfterClaim: Update<"CLAIMED"> = ({ termination = "" }) => ({
  outcome: { kind: "Cancelled", message: termination },
});
export const noteKill: Update<"GONE"> = (_, { howKilled }) => ({ howKilled });
export const exceedLimit: Update<"LIMIT_EXCEEDED"> = (_, event) => ({ outcome: failure(event) });
export const timeOut: Update<"TIMEOUT"> = (_, { message }) => ({ outcome: failure({ reason: "Timeout", message }) });
export const interrupt: Update<"INTERRUPT"> = (_, event) => ({ outcome: failure(event) });
export const pause: Update<"SAVED"> = (_, { snapshot, isMove }) => ({
  outcome: { kind: isMove ? "Moved" : "Paused", snapshot },
});
export const lose: Update<"RESUME"> = () => ({ outcome: executorRestarted });
export const clearOutcome: Update<"FENCED"> = () => ({ outcome: undefined });
export const fail: Update<"FAILED"> = (_, event) => ({ outcome: failure(event) });
export const exitWithError: Update<"EXIT"> = (_, event) => ({ outcome: exitOutcome(event) });

export const keepOutputs: Update<"COLLECTED"> = (_, { outputs }) => ({ outputs });
export const succeed: Update<"COLLECTED"> = (_, { outputs }) => ({ outcome: success(outputs, []) });
export const succeedWithArtifacts: Update<"UPLOADED"> = ({ outputs = {} }, { artifactRefs }) => ({
  outcome: success(outputs, artifactRefs),
});

/** The program succeeded, but its results are invalid. */
export const failToCollect: Update<"FAILED"> = (_, event) => ({
  outcome: { ...failure(event), exitCode: 0, ...(event.outputs && { outputs: event.outputs }) },
});
export const failToUpload: Update<"FAILED"> = ({ outputs = {} }, event) => ({
  outcome: withArtifacts({ ...failure(event), exitCode: 0, outputs }, event.artifactRefs),
});

export const salvage: Update<"COLLECTED"> = ({ outcome }, { outputs }) => ({ outcome: withOutputs(outcome, outputs) });
export const failToSalvage: Update<"FAILED"> = ({ outcome }, { message }) => ({
  outcome: withoutOutputs(outcome, message),
});
export const salvageArtifacts: Update<"UPLOADED"> = ({ outcome }, { artifactRefs }) => ({
  outcome: withArtifacts(outcome, artifactRefs),
});
export const failToSalvageArtifacts: Update<"FAILED"> = ({ outcome }, { artifactRefs, message }) => ({
  outcome: withArtifacts(outcome, artifactRefs, message),
});
export const stopSalvagingArtifacts: Update<"INTERRUPT"> = ({ outcome }, { message }) => ({
  outcome: withArtifacts(outcome, [], message),
});
