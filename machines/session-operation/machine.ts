import { emit, type SnapshotFrom, setup } from "xstate";
import { flatten } from "../lib/flatten.ts";
import type { MachineTypes } from "../lib/meta.ts";
import { remember } from "../lib/write.ts";

export type StopCause = "cancelled" | "timed-out";

/** The agent sends every event. An event is a client's request, a timeout, or the result of an effect. */
export type SessionOperationEvent =
  /** The operation is a foreground command, so it needs one of the session's slots. */
  | { type: "QUEUE" }
  /** The command has a slot, or is a terminal or a background command, which need none. */
  | { type: "START" }
  /** The operation reads or changes files. */
  | { type: "TRANSFER" }
  /** The agent has restarted, and the executor still has the command. */
  | { type: "RESUME" }
  /** The executor accepted the command. */
  | { type: "STARTED" }
  /** A client cancelled the operation, or its timeout expired. */
  | { type: "STOP"; cause: StopCause }
  /** The result or the failure is in the operation's event log. */
  | { type: "END" }
  /** A client acknowledged the result, or too many newer results are unacknowledged. */
  | { type: "FORGET" };

/** The effects that the agent executes. */
export type SessionOperationEffect =
  /** Ask the executor to run the command. */
  | { type: "execute" }
  /** Copy the command's events from the executor to the event log, and start the default timeout. */
  | { type: "watch" }
  /** Ask the executor to end the command's processes. */
  | { type: "kill"; cause: StopCause }
  /** Perform the file operation. */
  | { type: "transfer" }
  /** Interrupt the file operation. */
  | { type: "abort" }
  /** Add a failure to the event log that explains why the command never started. */
  | { type: "reportDequeued"; cause: StopCause }
  /** Cancel the timeout, and let the next queued command start. */
  | { type: "release" }
  /** Remove the operation from the session and from the executor. */
  | { type: "forget" };

export interface SessionOperationContext {
  /** The cause of the first STOP. Later ones are ignored. */
  cause?: StopCause;
}

const keepCause = (_: SessionOperationContext, { cause }: { cause: StopCause }): SessionOperationContext => ({ cause });

const base = setup({
  types: {} as MachineTypes<SessionOperationContext, SessionOperationEvent, SessionOperationEffect>,
  actions: {
    execute: emit({ type: "execute" }),
    watch: emit({ type: "watch" }),
    kill: emit(({ context }) => ({ type: "kill" as const, cause: context.cause ?? "cancelled" })),
    transfer: emit({ type: "transfer" }),
    abort: emit({ type: "abort" }),
    reportDequeued: emit(({ context }) => ({ type: "reportDequeued" as const, cause: context.cause ?? "cancelled" })),
    release: emit({ type: "release" }),
    forget: emit({ type: "forget" }),
  },
});

const meta = { writer: "agent" } as const;

const statechart = base.createStateConfig({
  states: {
    Accepted: {
      description: "The session has accepted the operation.",
      on: {
        QUEUE: { target: "Queued", description: "A foreground command joins the queue.", meta },
        START: {
          target: "Starting",
          actions: "execute",
          description: "A terminal or a background command starts immediately.",
          meta,
        },
        TRANSFER: {
          target: "Transferring",
          actions: "transfer",
          description: "A file operation or a call to the code interpreter starts immediately.",
          meta,
        },
        RESUME: {
          target: "Running",
          actions: "watch",
          description: "The command was started before the agent restarted. It is not started again.",
          meta,
        },
      },
    },
    Queued: {
      description: "The command is waiting for one of the session's slots.",
      on: {
        START: {
          target: "Starting",
          actions: "execute",
          description: "A slot is free, and no command has waited longer.",
          meta,
        },
        STOP: {
          target: "Done",
          actions: [remember(keepCause), "reportDequeued", "release"],
          description: "The command leaves the queue without running.",
          meta,
        },
      },
    },
    Active: {
      description: "The operation is in progress. A foreground command holds a slot.",
      on: {
        END: { target: "Done", actions: "release", description: "The operation has completed or failed.", meta },
      },
      states: {
        Starting: {
          description: "The agent is asking the executor to run the command.",
          on: {
            STARTED: { target: "Running", actions: "watch", description: "The executor has the command.", meta },
            STOP: {
              target: "StopPending",
              actions: remember(keepCause),
              description: "The executor might not have the command yet, so a request to kill it could be lost.",
              meta,
            },
          },
        },
        StopPending: {
          description: "The command must be killed as soon as the executor has accepted it.",
          on: {
            STARTED: {
              target: "Stopping",
              actions: ["kill", "watch"],
              description: "The executor has the command, and can now kill it.",
              meta,
            },
          },
        },
        Running: {
          description: "The command is running.",
          on: {
            STOP: {
              target: "Stopping",
              actions: [remember(keepCause), "kill"],
              description: "The command is killed. Its remaining output is still delivered.",
              meta,
            },
          },
        },
        Transferring: {
          description: "The agent is reading or changing files, or waiting for an interpreter.",
          on: {
            STOP: {
              target: "Stopping",
              actions: [remember(keepCause), "abort"],
              description: "The file operation or the code is interrupted.",
              meta,
            },
          },
        },
        Stopping: { description: "The operation has been asked to stop, and has not ended yet." },
      },
    },
    Done: {
      description: "The session keeps the result until a client acknowledges it.",
      on: {
        FORGET: { target: "Forgotten", actions: "forget", description: "The result is no longer needed.", meta },
      },
    },
    Forgotten: { tags: ["terminal"], description: "The session no longer has the operation." },
  },
});

/**
 * One command or file operation. It has no stored status: after a restart, the executor lists the commands to resume.
 */
export const sessionOperationMachine = base.createMachine({
  id: "session-operation",
  description:
    "A command or file operation in a session, as tracked by the agent. A cancellation or timeout takes effect in every state in which the operation has not ended.",
  context: {},
  initial: "Accepted",
  states: flatten(statechart),
});

export type SessionOperationSnapshot = SnapshotFrom<typeof sessionOperationMachine>;

/** Returns an operation that has just been accepted. */
export function newSessionOperation(): SessionOperationSnapshot {
  return sessionOperationMachine.resolveState({ value: "Accepted", context: {} });
}
