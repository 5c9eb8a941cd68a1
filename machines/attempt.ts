import { emit, type SnapshotFrom, setup } from "xstate";
import type { RunStatus } from "#api/kinds/run.ts";
import { parseTime } from "#api/time.ts";
import type { AttemptEffect, AttemptEvent } from "./attempt-events.ts";
import * as moves from "./attempt-moves.ts";
import { noOutcome, wasCutShort } from "./attempt-outcome.ts";
import { flatten } from "./lib/flatten.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { remember } from "./lib/write.ts";

export type { AttemptEffect, AttemptEvent };

const base = setup({
  types: {
    context: {} as moves.AttemptContext,
    events: {} as AttemptEvent,
    emitted: {} as AttemptEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  actions: {
    claim: emit({ type: "claim" }),
    prepare: emit({ type: "prepare" }),
    stage: emit({ type: "stage" }),
    start: emit({ type: "start" }),
    collect: emit({ type: "collect" }),
    upload: emit({ type: "upload" }),
    kill: emit({ type: "kill" }),
    report: emit(({ context }) => ({ type: "report" as const, outcome: context.outcome ?? noOutcome })),
    cleanup: emit({ type: "cleanup" }),
    forget: emit({ type: "forget" }),
  },
  guards: {
    isKnown: (_, { execution }: { execution: string }) => execution === "Known",
    neverStarted: (_, { execution }: { execution: string }) => execution === "NeverStarted",
    exitedWell: (_, { exitCode }: { exitCode: number }) => exitCode === 0,
    leftArtifacts: (_, { artifacts }: { artifacts: number }) => artifacts > 0,
    /** The Run must be told that its program was ended in the middle of its work. */
    wasCutShort: ({ context }) => wasCutShort(context.outcome),
    /** There is an outcome that the Run must be told. */
    hasOutcome: ({ context }) => context.outcome !== undefined,
  },
});

const chart = base.createStateConfig({
  states: {
    Assigned: {
      description: "The Run is assigned to this Pod; nothing was done about it by this agent process yet.",
      on: {
        ADMIT: {
          target: "Claiming",
          actions: "claim",
          description: "The Pod has room for it.",
          meta: { writer: "agent" },
        },
        REFUSE: {
          target: "Reporting",
          actions: [remember(moves.handBack), "report"],
          description: "The Pod has no room or takes no new work: the Run is handed back.",
          meta: { writer: "agent", reason: "HandedBack" },
        },
        CANCEL: {
          target: "Reporting",
          actions: [remember(moves.cancel), "report"],
          description: "Termination was asked for before the claim.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
        RESUME: [
          {
            guard: { type: "isKnown", params: ({ event }) => event },
            target: "Executing",
            description: "After a restart: the executor knows the attempt, at work or with its exit code.",
            meta: { writer: "agent" },
          },
          {
            guard: { type: "neverStarted", params: ({ event }) => event },
            target: "Preparing",
            actions: "prepare",
            description: "After a restart: claimed, and never given to the executor, which is older than the claim.",
            meta: { writer: "agent" },
          },
          {
            target: "Killing",
            actions: [remember(moves.lose), "kill"],
            description: "After a restart: the executor has restarted too, so nobody knows what became of the program.",
            meta: { writer: "agent", reason: "AttemptLost" },
          },
        ],
        FENCED: {
          target: "Done",
          description: "The Run is not ours any more; nothing was done about it.",
          meta: { writer: "agent" },
        },
      },
    },
    Claiming: {
      description: "The claim is being written. Whatever else is asked of the Run waits for the answer.",
      on: {
        CLAIMED: {
          target: "Preparing",
          actions: "prepare",
          description: "The claim is stored: from here on the attempt exists.",
          meta: { writer: "agent" },
        },
        FENCED: {
          target: "Done",
          description: "The race is lost: the Run was taken back, changed hands or is gone.",
          meta: { writer: "agent" },
        },
      },
    },
    atWork: {
      description: "From the claim to the last upload.",
      states: {
        limited: {
          description:
            "The time limit counts from the claim until the program has ended; what follows is bounded by its own effects.",
          states: {
            Preparing: {
              description: "Directories are made, the source is fetched.",
              on: {
                PREPARED: {
                  target: "Staging",
                  actions: "stage",
                  description: "Directory and source are in place.",
                  meta: { writer: "agent" },
                },
                FAILED: {
                  target: "Reporting",
                  actions: [remember(moves.fail), "report"],
                  description: "No source, no workspace or no Secret.",
                  meta: {
                    writer: "agent",
                    reason: ["SourceFailed", "SecretNotAvailable", "WorkspaceLost", "StartFailed"],
                  },
                },
              },
            },
            Staging: {
              description: "Artifact inputs are put in place.",
              on: {
                STAGED: {
                  target: "Starting",
                  actions: "start",
                  description: "Artifact inputs are in place.",
                  meta: { writer: "agent" },
                },
                FAILED: {
                  target: "Reporting",
                  actions: [remember(moves.fail), "report"],
                  description: "An artifact input is missing, wrong or unsafe, or the store is down.",
                  meta: { writer: "agent", reason: ["ArtifactInputFailed", "ArtifactStoreUnavailable"] },
                },
              },
            },
            withExecutor: {
              description: "What the executor has, or may have, is ended before anything is reported.",
              states: {
                Starting: {
                  description: "The executor is asked to start the program.",
                  on: {
                    STARTED: {
                      target: "Executing",
                      description: "The program runs.",
                      meta: { writer: "agent" },
                    },
                  },
                },
                Executing: {
                  description: "The program runs.",
                  on: {
                    EXIT: [
                      {
                        guard: { type: "exitedWell", params: ({ event }) => event },
                        target: "Collecting",
                        actions: "collect",
                        description: "Exit code 0: its results are read.",
                        meta: { writer: "agent" },
                      },
                      {
                        target: "Salvaging",
                        actions: [remember(moves.exitBadly), "collect"],
                        description: "Another exit code: the attempt failed. What it wrote before is read.",
                        meta: { writer: "agent", reason: ["ExitNonZero", "OutOfMemory"] },
                      },
                    ],
                  },
                },
              },
              on: {
                FAILED: {
                  target: "Killing",
                  actions: [remember(moves.fail), "kill"],
                  description:
                    "It did not start, or the executor does not know it any more: what may be left is ended first.",
                  meta: { writer: "agent", reason: ["StartFailed", "AttemptLost", "OutOfMemory", "PodOutOfMemory"] },
                },
              },
            },
          },
          on: {
            TIMEOUT: {
              target: "Killing",
              actions: [remember(moves.timeOut), "kill"],
              description: "The attempt ran longer than spec.timeout: whatever is at work is ended first.",
              meta: { writer: "agent", reason: "Timeout" },
            },
          },
        },
        Collecting: {
          description: "The program has ended well; its outputs are read and its artifacts listed.",
          on: {
            COLLECTED: [
              {
                guard: { type: "leftArtifacts", params: ({ event }) => event },
                target: "Uploading",
                actions: [remember(moves.keepOutputs), "upload"],
                description: "There are artifacts to store.",
                meta: { writer: "agent" },
              },
              {
                target: "Reporting",
                actions: [remember(moves.succeed), "report"],
                description: "There are none.",
                meta: { writer: "agent" },
              },
            ],
            FAILED: {
              target: "Reporting",
              actions: [remember(moves.failToCollect), "report"],
              description: "Outputs or artifacts break a rule or a limit.",
              meta: { writer: "agent", reason: ["OutputsInvalid", "OutputsTooLarge", "ArtifactInvalid"] },
            },
          },
        },
        Uploading: {
          description: "Artifacts are stored.",
          on: {
            UPLOADED: {
              target: "Reporting",
              actions: [remember(moves.succeedWithArtifacts), "report"],
              description: "All artifacts are stored.",
              meta: { writer: "agent" },
            },
            FAILED: {
              target: "Reporting",
              actions: [remember(moves.failToUpload), "report"],
              description: "An artifact breaks a rule or a limit, or the store did not answer in time.",
              meta: { writer: "agent", reason: ["ArtifactInvalid", "ArtifactStoreUnavailable"] },
            },
          },
        },
      },
      on: {
        CANCEL: {
          target: "Killing",
          actions: [remember(moves.cancel), "kill"],
          description: "Termination was asked for: whatever is at work is ended first.",
          meta: { writer: "agent", reason: "Cancelled" },
        },
        FENCED: {
          target: "Killing",
          actions: [remember(moves.tellNothing), "kill"],
          description: "The Run is not ours any more: whatever is at work is ended, and nothing is reported.",
          meta: { writer: "agent" },
        },
      },
    },
    Killing: {
      description: "The effect under way is aborted and every process of the attempt is ended.",
      on: {
        GONE: [
          {
            guard: "wasCutShort",
            target: "Salvaging",
            actions: "collect",
            description:
              "Nothing is left of a program that was cancelled or out of time: what it wrote before is read.",
            meta: { writer: "agent" },
          },
          {
            guard: "hasOutcome",
            target: "Reporting",
            actions: "report",
            description: "Nothing is left: the Run may be told.",
            meta: { writer: "agent" },
          },
          {
            target: "Done",
            actions: ["cleanup", "forget"],
            description: "Nothing is left of an attempt that is not ours to report.",
            meta: { writer: "agent" },
          },
        ],
        FENCED: {
          guard: "hasOutcome",
          actions: remember(moves.tellNothing),
          description: "The Run is not ours any more: nothing will be reported.",
          meta: { writer: "agent" },
        },
      },
    },
    Salvaging: {
      description:
        "The attempt ends without success, and nothing of it is at work any more; its outputs are read. Artifacts are those of a success.",
      on: {
        COLLECTED: {
          target: "Reporting",
          actions: [remember(moves.salvage), "report"],
          description: "The outputs that it wrote are known.",
          meta: { writer: "agent" },
        },
        FAILED: {
          target: "Reporting",
          actions: [remember(moves.failToSalvage), "report"],
          description: "Its outputs break a rule or a limit: the message says so, the reason stays.",
          meta: { writer: "agent" },
        },
        FENCED: {
          target: "Done",
          actions: ["cleanup", "forget"],
          description: "Somebody else has written what became of the Run, or it is gone.",
          meta: { writer: "agent" },
        },
      },
    },
    Reporting: {
      description: "The outcome is being written. Nothing of the attempt is at work any more.",
      on: {
        REPORTED: {
          target: "Done",
          actions: ["cleanup", "forget"],
          description: "The outcome is stored: files and the executor's memory of it may go.",
          meta: { writer: "agent" },
        },
        FENCED: {
          target: "Done",
          actions: ["cleanup", "forget"],
          description: "Somebody else has written what became of the Run, or it is gone.",
          meta: { writer: "agent" },
        },
      },
    },
    Done: { tags: ["terminal"], description: "Nothing is left to do for this attempt." },
  },
});

/**
 * One attempt of a Run on its Pod. The agent executes effects and feeds their answers back; it decides nothing. The
 * chart has no status of its own: after a restart, {@link newAttempt} and RESUME find the place again.
 */
export const attemptMachine = base.createMachine({
  id: "attempt",
  description: "One attempt of a Run, inside the agent of its Pod. Nothing is reported before its processes are gone.",
  context: {},
  initial: "Assigned",
  states: flatten(chart),
});

export type AttemptSnapshot = SnapshotFrom<typeof attemptMachine>;

/** An attempt of which this agent process knows nothing yet. */
export function newAttempt(): AttemptSnapshot {
  return attemptMachine.resolveState({ value: "Assigned", context: {} });
}

/**
 * The first event after a restart of the agent, for a Run that it owns; none when the Run is only Scheduled.
 * @param listed whether the executor's List has (Run UID, attempt), at work or ended.
 * @param executorBootTime milliseconds since the epoch; agent and executor share the clock of their Pod.
 */
export function resumption(run: RunStatus, listed: boolean, executorBootTime: number): AttemptEvent | undefined {
  const serves = run.phase === "Ready" || run.phase === "Finalizing";
  if (run.phase !== "Running" && !serves) return undefined;
  const claimed = parseTime(run.startTime);
  const wasThere = claimed !== undefined && executorBootTime <= claimed;
  // A session or function is in place as long as the executor is the one that it began with, whatever it runs now.
  if (serves ? wasThere : listed) return { type: "RESUME", execution: "Known" };
  if (serves) return { type: "RESUME", execution: "Lost" };
  return { type: "RESUME", execution: wasThere ? "NeverStarted" : "Lost" };
}
