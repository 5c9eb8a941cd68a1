import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunFailureReason } from "#api/reasons.ts";
import type { AttemptOutcome } from "./attempt-outcome.ts";

/** Every event is the agent's: the answer to an effect, the executor's word, or what it sees of the Run. */
export type AttemptEvent =
  /** The Pod has room and no removal of its workspace is under way. */
  | { type: "ADMIT" }
  /** The Pod has no room, or takes no new work: the Run is placed again. */
  | { type: "REFUSE"; message: string }
  /**
   * The agent has restarted and found the Run Running here; `execution` is what the executor says of it. If the
   * executor's record says that the program was killed, CANCEL or TIMEOUT come before its EXIT: that was why.
   */
  | { type: "RESUME"; execution: "Known" | "NeverStarted" | "Lost" }
  /** The claim is stored. */
  | { type: "CLAIMED" }
  /** Directory and source are in place. */
  | { type: "PREPARED" }
  /** Artifact inputs are in place. */
  | { type: "STAGED" }
  /** The executor has started the program. */
  | { type: "STARTED" }
  /** The program has ended and nothing of its process group is left; `message` says more (a signal, its last words). */
  | { type: "EXIT"; exitCode: number; message?: string; outOfMemory?: boolean }
  /** The outputs are read; `artifacts` is how many files wait to be stored. */
  | { type: "COLLECTED"; outputs: Record<string, string>; artifacts: number }
  | { type: "UPLOADED"; artifactRefs: ArtifactRef[] }
  /** The effect under way failed, or the executor does not know the attempt any more (AttemptLost). */
  | { type: "FAILED"; reason: RunFailureReason; message: string }
  /** startTime + spec.timeout has passed. */
  | { type: "TIMEOUT"; message: string }
  /** Termination of the Run was asked for. */
  | { type: "CANCEL"; message: string }
  /** The Run is deleted, ended, or assigned elsewhere (Pod UID or epoch differ): nothing may be written any more. */
  | { type: "FENCED" }
  /** Nothing of the attempt is at work any more. */
  | { type: "GONE" }
  /** The outcome is stored. */
  | { type: "REPORTED" };

/** What the agent has to do; each is idempotent for (Run UID, attempt) and answered by the event named. */
export type AttemptEffect =
  /** Write `Running` on the resourceVersion seen: CLAIMED, or FENCED when the race is lost. */
  | { type: "claim" }
  /** Make the directories, fetch the source: PREPARED or FAILED. */
  | { type: "prepare" }
  /** Put the artifact inputs in place: STAGED or FAILED. */
  | { type: "stage" }
  /** Execute on the executor, by (Run UID, attempt): STARTED or FAILED; EXIT follows from its stream. */
  | { type: "start" }
  /** Read the outputs file, list the artifacts: COLLECTED or FAILED. Also of an attempt that failed, for its outputs. */
  | { type: "collect" }
  /** Store the artifacts; bounded by the attempt's deadline: UPLOADED or FAILED. */
  | { type: "upload" }
  /** Abort the effect under way and kill every process of the attempt: GONE once nothing is left. */
  | { type: "kill" }
  /** Write the outcome as the Run's status: REPORTED, or FENCED when the Run is not ours any more. */
  | { type: "report"; outcome: AttemptOutcome }
  /** Remove the Run's own files from the Pod. */
  | { type: "cleanup" }
  /** Let the executor forget its result. */
  | { type: "forget" };
