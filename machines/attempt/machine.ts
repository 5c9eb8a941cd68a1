import { emit, type SnapshotFrom, setup } from "xstate";
import { limitReasons } from "#api/runs/limits.ts";
import { flatten } from "../lib/flatten.ts";
import type { MachineTypes } from "../lib/meta.ts";
import { remember } from "../lib/write.ts";
import * as updates from "./context.ts";
import type { AttemptEffect, AttemptEvent } from "./events.ts";
import { isSaved, keepsOutputs, needsUpload, noOutcome } from "./outcome.ts";

export type { AttemptEffect, AttemptEvent };

/**
 * What the rest of the agent may ask about an attempt:
 * - `unclaimed`: The Run can still be handed back.
 * - `beforeExit`: The program is being prepared or is running.
 * - `executing`: The program is running.
 */
type Tag = "unclaimed" | "beforeExit" | "executing";

const base = setup({
  types: {} as MachineTypes<updates.AttemptContext, AttemptEvent, AttemptEffect, Tag>,
  actions: {
    claim: emit({ type: "claim" }),
    prepare: emit({ type: "prepare" }),
    stage: emit({ type: "stage" }),
    start: emit({ type: "start" }),
    follow: emit({ type: "follow" }),
    reattach: emit({ type: "reattach" }),
    collect: emit(({ context }) => ({ type: "collect" as const, outcome: context.outcome })),
    upload: emit(({ context: { outcome, termination } }) => ({
      type: "upload" as const,
      outcome,
      isTerminated: termination !== undefined,
    })),
    limitUpload: emit({ type: "limitUpload" }),
    kill: emit(({ context, event }) => ({ type: "kill" as const, ...updates.killOf(context, event) })),
    report: emit(({ context: { outcome = noOutcome, howKilled } }) => ({
      type: "report" as const,
      outcome,
      howKilled,
    })),
    cleanup: emit(({ context }) => ({ type: "cleanup" as const, isSaved: isSaved(context.outcome) })),
    forget: emit({ type: "forget" }),
    release: emit({ type: "release" }),
  },
  guards: {
    /** The executor knows the execution. */
    isKnown: (_, { execution }: { execution: string }) => execution === "Known",
    /** The execution is known not to have started. */
    neverStarted: (_, { execution }: { execution: string }) => execution === "NeverStarted",
    /** The program's exit code is 0. */
    exitedWithZero: (_, { exitCode }: { exitCode: number }) => exitCode === 0,
    /** The program wrote at least one artifact. */
    hasArtifacts: (_, { artifacts }: { artifacts: number }) => artifacts > 0,
    /**
     * The attempt was cancelled, timed out, was stopped by the drain of its Pod, or exceeded its memory, disk or process
     * limit. Disk pressure does not count, because the files must be removed at once.
     */
    keepsOutputs: ({ context }) => keepsOutputs(context.outcome),
    /**
     * The program failed, timed out, exceeded one of its limits or was cancelled, and there is at least one artifact to
     * store. An attempt that will be retried, or that was stopped by a drain, stores no artifacts.
     */
    failedWithArtifacts: ({ context }, { artifacts }: { artifacts: number }) =>
      needsUpload(context.outcome) && artifacts > 0,
    /** Termination of the Run has been requested. */
    isTerminated: ({ context }) => context.termination !== undefined,
    /** Termination of the Run has not been requested before. */
    isFirstRequest: ({ context }) => context.termination === undefined,
    /** There is an outcome to report. */
    hasOutcome: ({ context }) => context.outcome !== undefined,
  },
});

const discardOutcome = {
  target: "Done",
  actions: ["cleanup", "forget", "release"],
  description: "Another component has already recorded the outcome of the Run, or the Run was deleted.",
  meta: { writer: "agent" },
} as const;

const keepsOutcome = {
  guard: "isFirstRequest",
  actions: remember(updates.noteTermination),
  description: "Termination was requested after the outcome was decided. It only shortens the upload of the artifacts.",
  meta: { writer: "agent" },
} as const;

const statechart = base.createStateConfig({
  states: {
    Assigned: {
      tags: ["unclaimed"],
      description: "The Run is assigned to this Pod, and this agent process has not acted on it yet.",
      on: {
        ADMIT: {
          target: "Claiming",
          actions: "claim",
          description: "The Pod has capacity for the Run.",
          meta: { writer: "agent" },
        },
        REFUSE: {
          target: "Reporting",
          actions: [remember(updates.handBack), "report"],
          description: "The Pod is full or is not accepting new work, so the agent returns the Run to the scheduler.",
          meta: { writer: "agent", reason: "HandedBack" },
        },
        CANCEL: {
          target: "Reporting",
          actions: [remember(updates.cancel), "report"],
          description: "Termination was requested before the agent claimed the Run.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
        RESUME: [
          {
            guard: { type: "isKnown", params: ({ event }) => event },
            target: "Executing",
            actions: "reattach",
            description:
              "The agent restarted, and the executor still has a record of the attempt, which is either running or finished.",
            meta: { writer: "agent" },
          },
          {
            guard: { type: "neverStarted", params: ({ event }) => event },
            target: "Preparing",
            actions: "prepare",
            description:
              "The agent restarted after it claimed the Run, but before it asked the executor to start the program.",
            meta: { writer: "agent" },
          },
          {
            target: "Killing",
            actions: [remember(updates.lose), "kill"],
            description: "Both the agent and the executor restarted, so the outcome of the program is unknown.",
            meta: { writer: "agent", reason: "AttemptLost" },
          },
        ],
        FENCED: {
          target: "Done",
          actions: "release",
          description: "The Run is no longer assigned to this Pod. The agent had not started any work on it.",
          meta: { writer: "agent" },
        },
      },
    },
    Claiming: {
      description: "The agent is writing its claim to the Run's status. Nothing interrupts that write.",
      on: {
        CLAIMED: [
          {
            guard: "isTerminated",
            target: "Killing",
            actions: [remember(updates.cancelAfterClaim), "kill"],
            description: "The claim is stored, but termination was requested in the meantime.",
            meta: { writer: "agent", reason: "Cancelled" },
          },
          {
            target: "Preparing",
            actions: "prepare",
            description: "The claim is stored in the Run's status, which begins the attempt.",
            meta: { writer: "agent" },
          },
        ],
        CANCEL: {
          ...keepsOutcome,
          description: "Termination was requested. It takes effect when the claim is stored.",
        },
        FENCED: {
          target: "Done",
          actions: "release",
          description: "The claim failed because the Run was unassigned, reassigned or deleted.",
          meta: { writer: "agent" },
        },
      },
    },
    active: {
      description: "The attempt is active, from the claim until the last artifact is uploaded.",
      states: {
        withTimeout: {
          description:
            "The Run's timeout applies from the claim until the program exits. Later operations have separate time limits.",
          states: {
            Preparing: {
              tags: ["beforeExit"],
              description: "The agent is creating directories and fetching the source.",
              on: {
                PREPARED: {
                  target: "Staging",
                  actions: "stage",
                  description: "The directories and the source are ready.",
                  meta: { writer: "agent" },
                },
                FAILED: {
                  target: "Reporting",
                  actions: [remember(updates.fail), "report"],
                  description: "The source, the workspace or a Secret is unavailable.",
                  meta: {
                    writer: "agent",
                    reason: ["SourceFailed", "SecretNotAvailable", "WorkspaceLost", "StartFailed"],
                  },
                },
              },
            },
            Staging: {
              tags: ["beforeExit"],
              description: "The agent is downloading the artifact inputs, and the snapshot of a session.",
              on: {
                STAGED: {
                  target: "Starting",
                  actions: "start",
                  description: "The artifact inputs are ready.",
                  meta: { writer: "agent" },
                },
                FAILED: {
                  target: "Reporting",
                  actions: [remember(updates.fail), "report"],
                  description:
                    "An artifact input or snapshot is missing, invalid or unsafe, or the artifact store is unavailable.",
                  meta: { writer: "agent", reason: ["ArtifactInputFailed", "ArtifactStoreUnavailable"] },
                },
              },
            },
            withExecutor: {
              description:
                "The program is running or may have started. Its processes are stopped before any result is reported.",
              states: {
                Starting: {
                  tags: ["beforeExit"],
                  description:
                    "The agent is installing any missing dependencies, and asking the executor to start the program.",
                  on: {
                    STARTED: {
                      target: "Executing",
                      actions: "follow",
                      description: "The program has started.",
                      meta: { writer: "agent" },
                    },
                  },
                },
                Executing: {
                  tags: ["beforeExit", "executing"],
                  description: "The program is running.",
                  on: {
                    SAVED: {
                      target: "Killing",
                      actions: [remember(updates.pause), "kill"],
                      description:
                        "The session's files are saved. The agent stops the remaining processes before it reports the pause or the move, so a session never runs on two Pods.",
                      meta: { writer: "agent" },
                    },
                    LIMIT_EXCEEDED: {
                      target: "Killing",
                      actions: [remember(updates.exceedLimit), "kill"],
                      description:
                        "A session or function exceeded a limit. Its clients get the reason. A task sends FAILED instead.",
                      meta: { writer: "agent", reason: limitReasons },
                    },
                    EXIT: [
                      {
                        guard: { type: "exitedWithZero", params: ({ event }) => event },
                        target: "Collecting",
                        actions: "collect",
                        description: "The program exited with code 0. The agent collects its results.",
                        meta: { writer: "agent" },
                      },
                      {
                        target: "Salvaging",
                        actions: [remember(updates.exitWithError), "collect"],
                        description:
                          "The program exited with a non-zero code, so the attempt has failed. The agent reads any outputs that the program wrote.",
                        meta: { writer: "agent", reason: ["ExitNonZero", "OutOfMemory"] },
                      },
                    ],
                  },
                },
              },
              on: {
                FAILED: {
                  target: "Killing",
                  actions: [remember(updates.fail), "kill"],
                  description:
                    "The program did not start or exceeded a limit, the executor lost track of it, or a chunk could not store its results. The agent first stops any remaining processes.",
                  meta: {
                    writer: "agent",
                    reason: [
                      "StartFailed",
                      "InstallFailed",
                      "SecretNotAvailable",
                      "AttemptLost",
                      "OutOfMemory",
                      "PodOutOfMemory",
                      ...limitReasons,
                      "ArtifactStoreUnavailable",
                    ],
                  },
                },
              },
            },
          },
          on: {
            TIMEOUT: {
              target: "Killing",
              actions: [remember(updates.timeOut), "kill"],
              description:
                "The attempt exceeded spec.timeout, which excludes the installation of dependencies, or the lease or idle time of a session or function ended. The agent first stops any work in progress.",
              meta: { writer: "agent", reason: "Timeout" },
            },
          },
        },
        Collecting: {
          description: "The program succeeded. The agent is reading its outputs and listing its artifacts.",
          on: {
            COLLECTED: [
              {
                guard: { type: "hasArtifacts", params: ({ event }) => event },
                target: "Uploading",
                actions: [remember(updates.keepOutputs), "upload"],
                description: "There are artifacts to store.",
                meta: { writer: "agent" },
              },
              {
                target: "Reporting",
                actions: [remember(updates.succeed), "report"],
                description: "There are no artifacts to store.",
                meta: { writer: "agent" },
              },
            ],
            FAILED: {
              target: "Reporting",
              actions: [remember(updates.failToCollect), "report"],
              description: "The outputs or artifacts are invalid or exceed a limit.",
              meta: { writer: "agent", reason: ["OutputsInvalid", "OutputsTooLarge", "ArtifactInvalid"] },
            },
          },
        },
        Uploading: {
          description: "The agent is uploading the artifacts.",
          on: {
            UPLOADED: {
              target: "Reporting",
              actions: [remember(updates.succeedWithArtifacts), "report"],
              description: "All artifacts are stored.",
              meta: { writer: "agent" },
            },
            FAILED: {
              target: "Reporting",
              actions: [remember(updates.failToUpload), "report"],
              description: "An artifact is invalid or exceeds a limit, or the artifact store did not respond in time.",
              meta: { writer: "agent", reason: ["ArtifactInvalid", "ArtifactStoreUnavailable"] },
            },
          },
        },
      },
      on: {
        CANCEL: {
          target: "Killing",
          actions: [remember(updates.cancel), "kill"],
          description: "Termination was requested. The agent first stops any work in progress.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
        INTERRUPT: {
          target: "Killing",
          actions: [remember(updates.interrupt), "kill"],
          description:
            "The attempt has outlasted the drain of its Pod. The agent stops it in time to save the Pod's workspaces.",
          meta: { writer: "agent", reason: ["PodDeleted", "PodEvicted"] },
        },
        FENCED: {
          target: "Killing",
          actions: [remember(updates.clearOutcome), "kill"],
          description:
            "The Run is no longer assigned to this Pod. The agent stops any work in progress and does not report a result.",
          meta: { writer: "agent" },
        },
      },
    },
    Killing: {
      description:
        "The agent is aborting the current operation and stopping every process of the attempt. The executor records the cause `timed-out` if spec.timeout has passed, and otherwise `cancelled`.",
      on: {
        GONE: [
          {
            guard: "keepsOutputs",
            target: "Salvaging",
            actions: [remember(updates.noteKill), "collect"],
            description:
              "All processes of the stopped program have exited. The agent reads any outputs that the program wrote.",
            meta: { writer: "agent" },
          },
          {
            guard: "hasOutcome",
            target: "Reporting",
            actions: "report",
            description: "All processes have exited, so the agent can report the outcome.",
            meta: { writer: "agent" },
          },
          {
            target: "Done",
            actions: ["cleanup", "forget", "release"],
            description:
              "All processes have exited. The agent does not report an outcome, because the Run is no longer assigned to this Pod.",
            meta: { writer: "agent" },
          },
        ],
        STARTED: {
          actions: "follow",
          description: "The program started just before the kill, so its output still belongs in the log.",
          meta: { writer: "agent" },
        },
        CANCEL: keepsOutcome,
        FENCED: {
          guard: "hasOutcome",
          actions: remember(updates.clearOutcome),
          description: "The Run is no longer assigned to this Pod, so the agent will not report an outcome.",
          meta: { writer: "agent" },
        },
      },
    },
    Salvaging: {
      description:
        "The attempt did not succeed, and its processes have exited. The agent is reading its outputs and listing its artifacts.",
      on: {
        COLLECTED: [
          {
            guard: { type: "failedWithArtifacts", params: ({ event }) => event },
            target: "SalvagingArtifacts",
            actions: [remember(updates.salvage), "upload"],
            description: "The last attempt of a task failed or was stopped, and it wrote artifacts.",
            meta: { writer: "agent" },
          },
          {
            target: "Reporting",
            actions: [remember(updates.salvage), "report"],
            description: "The agent has read the outputs.",
            meta: { writer: "agent" },
          },
        ],
        FAILED: {
          target: "Reporting",
          actions: [remember(updates.failToSalvage), "report"],
          description:
            "The outputs are invalid or exceed a limit. The status message mentions the problem, but the Run keeps its original failure reason.",
          meta: { writer: "agent" },
        },
        CANCEL: keepsOutcome,
        FENCED: discardOutcome,
      },
    },
    SalvagingArtifacts: {
      description:
        "The program failed or was stopped. The agent is uploading the artifacts that it wrote, such as a test report. If termination is requested, the upload fails after 10 seconds.",
      on: {
        UPLOADED: {
          target: "Reporting",
          actions: [remember(updates.salvageArtifacts), "report"],
          description: "All artifacts of the program are stored.",
          meta: { writer: "agent" },
        },
        FAILED: {
          target: "Reporting",
          actions: [remember(updates.failToSalvageArtifacts), "report"],
          description:
            "An artifact could not be stored. The status message mentions the problem, but the Run keeps its original failure reason.",
          meta: { writer: "agent" },
        },
        CANCEL: { ...keepsOutcome, actions: [remember(updates.noteTermination), "limitUpload"] },
        INTERRUPT: {
          target: "Killing",
          actions: [remember(updates.stopSalvagingArtifacts), "kill"],
          description:
            "The upload has outlasted the drain of the Pod. The agent stops the upload, and the Run keeps its original failure reason.",
          meta: { writer: "agent" },
        },
        FENCED: {
          target: "Killing",
          actions: [remember(updates.clearOutcome), "kill"],
          description:
            "The Run is no longer assigned to this Pod. The agent stops the upload and does not report a result.",
          meta: { writer: "agent" },
        },
      },
    },
    Reporting: {
      description: "The agent is writing the outcome to the Run's status. All processes of the attempt have exited.",
      on: {
        REPORTED: {
          target: "Done",
          actions: ["cleanup", "forget", "release"],
          description: "The outcome is stored. The attempt's files and the executor's record of it can be removed.",
          meta: { writer: "agent" },
        },
        FENCED: discardOutcome,
      },
    },
    Done: { tags: ["terminal"], description: "The agent has finished with this attempt." },
  },
});

/**
 * One attempt of a Run on its Pod. The agent executes the effects, and sends their results back.
 * The statechart has no stored status. After a restart, {@link newAttempt} and RESUME recover its state.
 */
export const attemptMachine = base.createMachine({
  id: "attempt",
  description:
    "One attempt of a Run, as tracked by the agent in its Pod. The agent reports the outcome only after all processes of the attempt have exited.",
  context: {},
  initial: "Assigned",
  states: flatten(statechart),
});

export type AttemptSnapshot = SnapshotFrom<typeof attemptMachine>;

/** Returns the initial state of an attempt that this agent process has not seen yet. */
export function newAttempt(): AttemptSnapshot {
  return attemptMachine.resolveState({ value: "Assigned", context: {} });
}
