import { type SnapshotFrom, setup } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ChunkReport } from "#api/kinds/chunk.ts";
import type { RunUsage } from "#api/kinds/limits.ts";
import type { Reads } from "#api/kinds/reads.ts";
import { type RunEndpoint, RunStatus } from "#api/kinds/run.ts";
import { limitReasons } from "#api/runs/limits.ts";
import { isInstalling, isRetried, type Retry } from "#api/runs/spec.ts";
import { isMoving } from "#api/sessions/moving.ts";
import type { RunFailureReason, WaitingReason } from "#api/status/reasons.ts";
import { jsonEqual } from "#util/json.ts";
import { flatten } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { clip } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import * as updates from "./status.ts";

/** Why the Pod of a Run no longer counts as running it (see "Lost" in the operations guide). */
export type LostReason = Extract<RunFailureReason, "PodDeleted" | "PodEvicted" | "NodeLost" | "RuntimeDeleted">;

/** Times are milliseconds since the epoch. `endedAt` is when the attempt ended, which an outage can put long before `now`. */
export type RunEvent =
  /** Scheduler: no Pod can accept the Run now, and the status should report why. */
  | { type: "WAIT"; reason: WaitingReason; message: string; now: number }
  /** Scheduler: this Pod has capacity for the Run, whose workspace is not bound yet. */
  | { type: "NOMINATE"; podUID: string }
  /** Scheduler: the Run is assigned to this Pod. */
  | { type: "ASSIGN"; pod: string; podUID: string; now: number }
  /** Scheduler: the Pod did not claim it in time. */
  | { type: "TAKE_BACK"; now: number }
  /** Agent: the Pod cannot accept the Run, because it is full or draining. */
  | { type: "HAND_BACK"; message: string; now: number }
  /** Agent: the attempt begins. */
  | { type: "CLAIM"; now: number }
  /** Agent: the branch or tag of the Git source stands for this commit. */
  | { type: "FETCHED"; commit: string }
  /** Agent: the Pod does not have the dependencies of `spec.install` yet. */
  | { type: "INSTALL"; now: number }
  /** Agent: the Pod has them now. */
  | { type: "INSTALLED"; now: number }
  /** Agent: exit code 0, outputs read, artifacts stored. */
  | {
      type: "SUCCEED";
      exitCode: number;
      outputs?: Record<string, string>;
      artifactRefs?: ArtifactRef[];
      chunk?: ChunkReport;
      reads?: Reads;
      usage?: RunUsage;
      endedAt?: number;
      now: number;
    }
  /** Agent: a slow item holds up a chunk of a Batch, so the chunk reports its other items early. */
  | { type: "CHECKPOINT"; chunk: ChunkReport }
  /** Agent: a session or function accepts requests at this endpoint. It is sent again if the endpoint changes. */
  | { type: "SERVE"; endpoint: RunEndpoint; now: number }
  /**
   * Agent: a drain was requested. The Run accepts no new requests, and ends when the accepted requests have finished.
   */
  | { type: "FINALIZE"; message: string; now: number }
  /** Agent: a pause was requested, the session's files are saved, and its processes have exited. */
  | { type: "PAUSE"; snapshot: ArtifactRef; now: number }
  /** Agent: the Pod is being deleted, the session's files are saved, and its processes have exited. */
  | { type: "MOVE"; snapshot: ArtifactRef; now: number }
  /** Agent: the session's files could not be saved for a move, or for the pause that this generation requested. */
  | { type: "PAUSE_FAILED"; message: string; generation: number; now: number }
  /** Controller: this generation of the spec no longer asks for a pause. */
  | { type: "RESUME"; generation: number; now: number }
  /** Agent: the attempt failed; `retry` is the Run's policy (`retryOf(spec)`). */
  | {
      type: "FAIL";
      reason: RunFailureReason;
      message: string;
      exitCode?: number;
      /** The outputs that the program wrote before it failed. They are kept only for the last attempt. */
      outputs?: Record<string, string>;
      artifactRefs?: ArtifactRef[];
      usage?: RunUsage;
      reads?: Reads;
      retry: Retry;
      endedAt?: number;
      now: number;
    }
  /**
   * Scheduler while Pending, controller while Paused, agent otherwise: termination was requested, and nothing is
   * running.
   */
  | {
      type: "CANCEL";
      message: string;
      usage?: RunUsage;
      outputs?: Record<string, string>;
      artifactRefs?: ArtifactRef[];
      endedAt?: number;
      now: number;
    }
  /** Controller: the Pod is permanently lost, or its agent has been unresponsive for too long. */
  | { type: "POD_LOST"; reason: LostReason; message: string; retry: Retry; now: number }
  /** Scheduler: the Run's requests can never be satisfied. */
  | { type: "INVALID"; reason: Extract<RunFailureReason, "InvalidResources">; message: string; now: number }
  /** Controller: the Runtime does not exist. */
  | { type: "RUNTIME_DELETED"; message: string; now: number };

const base = setup({
  types: {} as StoredTypes<updates.RunFields, RunEvent>,
  guards: {
    /**
     * The waiting reason or its message differs from the stored status, and no backoff is in progress. The scheduler
     * does not place a Run during a backoff, so such a reason is from before the last attempt.
     */
    isNewWait: ({ context: { status } }, { reason, message, now }: { reason: string; message: string; now: number }) =>
      updates.isDue(status, now) && (status.reason !== reason || status.message !== clip(message)),
    /** The Pod differs from the stored nomination. */
    nominationChanged: ({ context }, { podUID }: { podUID: string }) => context.status.nominatedPodUID !== podUID,
    /** There is no backoff, or it is over. */
    isDue: ({ context }, { now }: { now: number }) => updates.isDue(context.status, now),
    /** The policy has an attempt left and selects the reason or the exit code. */
    retryAllowed: ({ context }, failure: { reason: RunFailureReason; exitCode?: number; retry: Retry }) =>
      isRetried(failure.retry, context.status.attempt ?? 0, failure.reason, failure.exitCode),
    /** The attempt exceeded spec.timeout. */
    timedOut: (_, { reason }: { reason: RunFailureReason }) => reason === "Timeout",
    /** The endpoint differs from the stored status. */
    movedTo: ({ context }, { endpoint }: { endpoint: RunEndpoint }) => !jsonEqual(context.status.endpoint, endpoint),
    /** The status does not report a failed pause for this generation of the spec yet. */
    isNewFailure: ({ context: { status } }, { generation }: { generation: number }) =>
      status.reason !== "PauseFailed" || status.observedGeneration !== generation,
    /** The session has not already failed to resume for this generation of the spec. */
    isNewRequest: ({ context: { status } }, { generation }: { generation: number }) =>
      status.reason !== "ResumeFailed" || status.observedGeneration !== generation,
    /** The Run is a session that was paused or has left its Pod, and has not been Ready since. */
    isResuming: ({ context }) => context.status.snapshot !== undefined,
    /** No attempt has reported a commit yet. */
    hasNoCommit: ({ context }) => context.status.commit === undefined,
    /** The Run is a session that exceeded spec.timeout between two Pods. */
    timedOutWhileMoving: ({ context }, { reason }: { reason: RunFailureReason }) =>
      reason === "Timeout" && isMoving(context.status),
    /** The status reports an installation. */
    isInstalling: ({ context }) => isInstalling(context.status),
    /** The status does not report an installation. */
    isNotInstalling: ({ context }) => !isInstalling(context.status),
    /** It was assigned to a Pod at least once. */
    wasScheduled: ({ context }) => (context.status.assignmentEpoch ?? 0) > 0,
  },
});

const statechart = base.createStateConfig({
  states: {
    Pending: {
      description: "The Run is waiting to be assigned to a Pod, either for the first time or for another attempt.",
      on: {
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel),
          description: "Termination was requested before the Run was scheduled.",
          meta: { writer: "scheduler", reason: "Cancelled" },
        },
        INVALID: {
          target: "Failed",
          actions: write(updates.fail),
          description: "The Run's resource requests can never be satisfied.",
          meta: { writer: "scheduler", reason: "InvalidResources" },
        },
        ASSIGN: {
          guard: { type: "isDue", params: ({ event }) => event },
          target: "Scheduled",
          actions: write(updates.assignTo),
          description:
            "The scheduler has chosen a Pod. status.assignmentEpoch is incremented, and status.reason is cleared.",
          meta: { writer: "scheduler" },
        },
        NOMINATE: {
          guard: { type: "nominationChanged", params: ({ event }) => event },
          actions: write(updates.nominate),
          description:
            "The scheduler has chosen a Pod for the first Run of a workspace. The Run is assigned once the workspace is bound.",
          meta: { writer: "scheduler" },
        },
        WAIT: {
          guard: { type: "isNewWait", params: ({ event }) => event },
          actions: write(updates.wait),
          description: "No Pod can accept the Run. The status reports the reason.",
          meta: {
            writer: "scheduler",
            reason: [
              "RuntimeNotFound",
              "NoReadyPods",
              "InsufficientCapacity",
              "Unschedulable",
              "WorkspaceNotFound",
              "WorkspaceNotBound",
              "WorkspaceLost",
              "WorkspaceReleased",
              "WorkspaceRuntimeMismatch",
              "WorkspacePodMismatch",
              "WorkspacePodNotReady",
              "WorkspaceInTransfer",
              "AffinityNotSatisfied",
              "BackingOff",
            ],
          },
        },
        RUNTIME_DELETED: [
          {
            guard: "isResuming",
            target: "Paused",
            actions: write(updates.failToResume),
            description: "The session cannot be resumed without its Runtime. Its saved files are kept.",
            meta: { writer: "controller", reason: "ResumeFailed" },
          },
          {
            guard: "wasScheduled",
            target: "Failed",
            actions: write(updates.fail, { reason: "RuntimeDeleted" }),
            description:
              "The Run's Runtime was deleted. This applies only to Runs that were scheduled before; other Runs wait for the Runtime.",
            meta: { writer: "controller", reason: "RuntimeDeleted" },
          },
        ],
      },
    },
    Scheduled: {
      description: "The Run is assigned to a Pod whose agent has not claimed it yet. Nothing has started.",
      on: {
        CLAIM: {
          target: "Running",
          actions: write(updates.claim),
          description: "The agent claims the Run. The attempt number is incremented before anything starts.",
          meta: { writer: "agent" },
        },
        TAKE_BACK: {
          target: "Pending",
          actions: write(updates.unassign, { reason: "TakenBack", message: "the Pod did not claim the Run in time" }),
          description:
            "The agent did not claim the Run in time. The Run is rescheduled, and this does not count as an attempt.",
          meta: { writer: "scheduler", reason: "TakenBack" },
        },
        HAND_BACK: {
          target: "Pending",
          actions: write(updates.unassign, { reason: "HandedBack" }),
          description:
            "The Pod is full or is not accepting new work. The Run is rescheduled, and this does not count as an attempt.",
          meta: { writer: "agent", reason: "HandedBack" },
        },
        POD_LOST: {
          target: "Pending",
          actions: write(updates.unassign),
          description:
            "The Pod was lost before its agent claimed the Run. The Run is rescheduled, and this does not count as an attempt.",
          meta: { writer: "controller", reason: ["PodDeleted", "PodEvicted", "NodeLost", "RuntimeDeleted"] },
        },
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel),
          description: "Termination was requested before the agent claimed the Run.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
      },
    },
    Running: {
      description: "The agent has claimed the Run. It prepares the files, runs the program and stores the results.",
      on: {
        SUCCEED: {
          target: "Succeeded",
          actions: write(updates.succeed),
          description: "The program exited with code 0, and its outputs and artifacts are stored.",
          meta: { writer: "agent", reason: "Completed" },
        },
        FETCHED: {
          guard: "hasNoCommit",
          actions: write(updates.recordCommit),
          description: "The Run has fetched a branch or a tag. The commit is stored before any of its code runs.",
          meta: { writer: "agent" },
        },
        INSTALL: {
          guard: "isNotInstalling",
          actions: write(updates.beginInstall),
          description:
            "The Run installs its dependencies, or waits for another Run that installs them. spec.timeout does not apply.",
          meta: { writer: "agent", reason: "InstallingDependencies" },
        },
        INSTALLED: {
          guard: "isInstalling",
          actions: write(updates.endInstall),
          description: "The dependencies are installed. spec.timeout counts from now.",
          meta: { writer: "agent" },
        },
        CHECKPOINT: {
          actions: write(updates.checkpoint),
          description:
            "A slow item holds up a chunk of a Batch. The agent records the finished items, and returns the rest.",
          meta: { writer: "agent" },
        },
        SERVE: {
          target: "Ready",
          actions: write(updates.serve),
          description: "The session or function is ready to accept requests.",
          meta: { writer: "agent", reason: "Serving" },
        },
        FAIL: [
          {
            guard: { type: "timedOutWhileMoving", params: ({ event }) => event },
            target: "Timeout",
            actions: write(updates.fail),
            description: "The session exceeded spec.timeout before it was Ready on its next Pod.",
            meta: { writer: "agent", reason: "Timeout" },
          },
          {
            guard: "isResuming",
            target: "Paused",
            actions: write(updates.failToResume),
            description: "The session could not be started again. Its saved files are kept.",
            meta: { writer: "agent", reason: "ResumeFailed" },
          },
          {
            guard: { type: "retryAllowed", params: ({ event }) => event },
            target: "Pending",
            actions: write(updates.retry),
            description:
              "The attempt failed, and the retry policy allows another. The assignment is cleared, and the backoff begins.",
            meta: {
              writer: "agent",
              reason: [
                "Timeout",
                "SourceFailed",
                "StartFailed",
                "InstallFailed",
                "ExitNonZero",
                "OutOfMemory",
                "PodOutOfMemory",
                ...limitReasons,
                "AttemptLost",
                "PodDeleted",
                "PodEvicted",
                "ArtifactStoreUnavailable",
              ],
            },
          },
          {
            guard: { type: "timedOut", params: ({ event }) => event },
            target: "Timeout",
            actions: write(updates.fail),
            description: "The last attempt exceeded spec.timeout, and its processes have exited.",
            meta: { writer: "agent", reason: "Timeout" },
          },
          {
            target: "Failed",
            actions: write(updates.fail),
            description: "The last allowed attempt failed, or the failure is not retryable.",
            meta: {
              writer: "agent",
              reason: [
                "SourceFailed",
                "ArtifactInputFailed",
                "StartFailed",
                "InstallFailed",
                "ExitNonZero",
                "OutOfMemory",
                "PodOutOfMemory",
                ...limitReasons,
                "AttemptLost",
                "PodDeleted",
                "PodEvicted",
                "OutputsInvalid",
                "OutputsTooLarge",
                "ArtifactInvalid",
                "ArtifactStoreUnavailable",
                "SecretNotAvailable",
                "WorkspaceLost",
              ],
            },
          },
        ],
        POD_LOST: [
          {
            guard: "isResuming",
            target: "Paused",
            actions: write(updates.failToResume),
            description: "The Pod was lost before the session was Ready again. Its saved files are kept.",
            meta: { writer: "controller", reason: "ResumeFailed" },
          },
          {
            guard: { type: "retryAllowed", params: ({ event }) => event },
            target: "Pending",
            actions: write(updates.retry),
            description: "The Pod or its agent was lost, and the retry policy allows another attempt.",
            meta: { writer: "controller", reason: ["PodDeleted", "PodEvicted", "NodeLost"] },
          },
          {
            target: "Failed",
            actions: write(updates.fail),
            description: "The Pod or its agent was lost, and no attempts are left.",
            meta: { writer: "controller", reason: ["PodDeleted", "PodEvicted", "NodeLost", "RuntimeDeleted"] },
          },
        ],
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel),
          description: "Termination was requested, and the processes of the attempt have exited.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
      },
    },
    serving: {
      description:
        "If a session or function fails after it became ready, it is not retried, because its state cannot be restored.",
      states: {
        Ready: {
          description:
            "The session or function is accepting requests. Its state exists only on this Pod, so a session's files must be saved before it can move to another Pod.",
          on: {
            SERVE: {
              guard: { type: "movedTo", params: ({ event }) => event },
              actions: write(updates.serve),
              description: "The agent has restarted and has a new address.",
              meta: { writer: "agent", reason: "Serving" },
            },
            FINALIZE: {
              target: "Finalizing",
              actions: write(updates.finalize),
              description: "A drain was requested.",
              meta: { writer: "agent", reason: "Finalizing" },
            },
            PAUSE: {
              target: "Paused",
              actions: write(updates.pause),
              description:
                "A pause was requested. The session's files are saved and its processes have exited, so the assignment is cleared.",
              meta: { writer: "agent" },
            },
            MOVE: {
              target: "Pending",
              actions: write(updates.move),
              description:
                "The Pod is being deleted. The session's files are saved and its processes have exited, so the session is scheduled again.",
              meta: { writer: "agent", reason: "Moving" },
            },
            PAUSE_FAILED: {
              guard: { type: "isNewFailure", params: ({ event }) => event },
              actions: write(updates.failToPause),
              description: "The files could not be saved for a pause or a move. The session stays open.",
              meta: { writer: "agent", reason: "PauseFailed" },
            },
          },
        },
        Finalizing: {
          description:
            "The Run is finishing the requests that it has accepted, and rejects new requests. Its results are then stored.",
          on: {
            SUCCEED: {
              target: "Succeeded",
              actions: write(updates.succeed),
              description: "All requests have finished, and the results are stored.",
              meta: { writer: "agent", reason: "Completed" },
            },
          },
        },
      },
      on: {
        FAIL: [
          {
            guard: { type: "timedOut", params: ({ event }) => event },
            target: "Timeout",
            actions: write(updates.fail),
            description:
              "spec.timeout, leaseTimeoutSeconds or idleTimeoutSeconds has expired, and the Run's processes have exited.",
            meta: { writer: "agent", reason: "Timeout" },
          },
          {
            target: "Failed",
            actions: write(updates.fail),
            description: "The session or function cannot continue, or its results cannot be stored.",
            meta: {
              writer: "agent",
              reason: [
                ...limitReasons,
                "AttemptLost",
                "PodDeleted",
                "PodEvicted",
                "OutputsInvalid",
                "OutputsTooLarge",
                "ArtifactInvalid",
                "ArtifactStoreUnavailable",
              ],
            },
          },
        ],
        POD_LOST: {
          target: "Failed",
          actions: write(updates.fail),
          description: "The Pod was lost, along with the state of the session or function.",
          meta: { writer: "controller", reason: ["PodDeleted", "PodEvicted", "NodeLost", "RuntimeDeleted"] },
        },
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel),
          description: "Termination was requested, and the Run's processes have exited.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
      },
    },
    Paused: {
      description: "The session has no Pod and no processes. Its files are in the artifact store.",
      on: {
        CANCEL: {
          target: "Cancelled",
          actions: write(updates.cancel),
          description: "Termination was requested. The saved files are discarded.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        RESUME: {
          guard: { type: "isNewRequest", params: ({ event }) => event },
          target: "Pending",
          actions: write(updates.resume),
          description:
            "spec.paused is no longer true. The session is scheduled again, and starts with its saved files.",
          meta: { writer: "controller" },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "The program exited with code 0, and its results are stored." },
    Failed: { tags: ["terminal"], description: "The last attempt failed, or the Run could never start." },
    Timeout: { tags: ["terminal"], description: "The last attempt exceeded spec.timeout." },
    Cancelled: { tags: ["terminal"], description: "The Run was terminated on request." },
  },
});

/** The lifecycle of a Run. The scheduler assigns it, its Pod's agent executes it, and the controller recovers it. */
export const runMachine = base.createMachine({
  id: "run",
  description: "A Run is scheduled to a Runtime Pod, executed there, and retried according to its retry policy.",
  context: { status: {} },
  initial: "Pending",
  states: flatten(statechart),
});

export type RunSnapshot = SnapshotFrom<typeof runMachine>;

/** Converts between the statechart's state and the stored status. A run without a status is new. */
export const { restore: restoreRun, toStatus: runStatus } = stored(runMachine, RunStatus, { phase: "Pending" });
