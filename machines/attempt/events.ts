import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { LimitReason } from "#api/runs/limits.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import type { AttemptOutcome } from "./outcome.ts";

export interface Interruption {
  readonly reason: Extract<RunFailureReason, "PodDeleted" | "PodEvicted">;
  readonly message: string;
}

export interface Kill {
  /** The executor records the cause, so that a restarted agent can find out why the program ended. */
  readonly cause: "cancelled" | "timed-out";
  /** The explanation for the clients of a session or function. */
  readonly message: string;
}

/**
 * The agent sends every event. An event is the result of an effect, a report from the executor, or a change to the Run.
 */
export type AttemptEvent =
  /** The Pod has capacity, and the Run's workspace is not being removed. */
  | { type: "ADMIT" }
  /** The Pod is full or is not accepting new work, so the Run is rescheduled. */
  | { type: "REFUSE"; message: string }
  /**
   * The agent restarted and found the Run in the Running phase on this Pod. `execution` is the executor's view of the
   * attempt. If the executor recorded that the program timed out, TIMEOUT is sent before EXIT.
   */
  | { type: "RESUME"; execution: "Known" | "NeverStarted" | "Lost" }
  /** The claim is stored. */
  | { type: "CLAIMED" }
  /** The directory and the source are ready. */
  | { type: "PREPARED" }
  /** The artifact inputs are ready. */
  | { type: "STAGED" }
  /** The executor has started the program. */
  | { type: "STARTED" }
  /**
   * The program and its whole process group have exited. `message` adds details, such as a signal or the last output.
   */
  | { type: "EXIT"; exitCode: number; message?: string; outOfMemory?: boolean }
  /** The files of the session are saved, because a pause was requested or the session moves to another Pod. */
  | { type: "SAVED"; snapshot: ArtifactRef; isMove?: boolean }
  /** The outputs have been read. `artifacts` is the number of files to store. */
  | { type: "COLLECTED"; outputs: Record<string, string>; artifacts: number }
  | { type: "UPLOADED"; artifactRefs: ArtifactRef[] }
  /** The current effect failed, or the executor lost track of the attempt (AttemptLost). */
  | {
      type: "FAILED";
      reason: RunFailureReason;
      message: string;
      outputs?: Record<string, string>;
      artifactRefs?: ArtifactRef[];
    }
  /** The executor reports that a session or function has exceeded a limit. */
  | { type: "LIMIT_EXCEEDED"; reason: LimitReason; message: string }
  /** startTime + spec.timeout has passed. With `isExpiry`, the lease or the idle time of a service has ended instead. */
  | { type: "TIMEOUT"; message: string; isExpiry?: boolean }
  /** The Pod is being deleted, and needs its remaining time to save workspaces. */
  | ({ type: "INTERRUPT" } & Interruption)
  /** Termination of the Run was requested. */
  | { type: "CANCEL"; message: string }
  /**
   * The Run was deleted, finished or reassigned (its Pod UID or epoch differs), so the agent must not write its status.
   */
  | { type: "FENCED" }
  /** All processes of the attempt have exited. `howKilled` describes the program's end, if a signal was needed. */
  | { type: "GONE"; howKilled?: string | undefined }
  /** The outcome is stored. */
  | { type: "REPORTED" };

/**
 * The effects that the agent executes. Each is idempotent per (Run UID, attempt) and results in one of the listed
 * events.
 */
export type AttemptEffect =
  /** Write `Running` with the observed resourceVersion. Results in CLAIMED, or FENCED if the race is lost. */
  | { type: "claim" }
  /** Create the directories and fetch the source. Results in PREPARED or FAILED. */
  | { type: "prepare" }
  /** Download the artifact inputs. Results in STAGED or FAILED. */
  | { type: "stage" }
  /** Start the program on the executor, keyed by (Run UID, attempt). Results in STARTED or FAILED. */
  | { type: "start" }
  /** Write the output of the program that has just started to the log. Results in EXIT, SAVED, TIMEOUT or FAILED. */
  | { type: "follow" }
  /** Like `follow`, for a program that an earlier agent started. Also renews the program's tokens again. */
  | { type: "reattach" }
  /**
   * Read the outputs file and list the artifacts. Results in COLLECTED or FAILED. It also runs for a failed attempt, to
   * get its outputs.
   */
  | { type: "collect"; outcome: AttemptOutcome | undefined }
  /** Store the artifacts before the attempt's deadline. Results in UPLOADED or FAILED. */
  | { type: "upload"; outcome: AttemptOutcome | undefined; isTerminated: boolean }
  /** Give the running upload the short time limit of a terminated Run. */
  | { type: "limitUpload" }
  /** Abort the current effect and kill every process of the attempt. Results in GONE once all have exited. */
  | ({ type: "kill" } & Kill)
  /**
   * Write the outcome to the Run's status. Results in REPORTED, or FENCED if the Run is no longer assigned to this Pod.
   */
  | { type: "report"; outcome: AttemptOutcome; howKilled: string | undefined }
  /** Remove the Run's own files from the Pod. `isSaved` is true for a session that was paused or has moved. */
  | { type: "cleanup"; isSaved: boolean }
  /** Let the executor discard its result. */
  | { type: "forget" }
  /** Stop the attempt's timers, and free its slot when its files have been removed. */
  | { type: "release" };
