import { assertEvent, emit, type SnapshotFrom, setup } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { MachineTypes } from "../lib/meta.ts";
import { remember } from "../lib/write.ts";

/**
 * The agent sends every event. An event is the result of an effect, or an observation of the Run, its clients or the
 * clock.
 */
export type SessionEvent =
  /** The Run is Ready: clients can find the session. */
  | { type: "ANNOUNCED" }
  /** The Run asks for a drain. */
  | { type: "DRAIN"; message: string }
  /** All accepted requests have finished, and the Run is Finalizing. */
  | { type: "FINISHED" }
  /** The Run asks for a pause. */
  | { type: "PAUSE" }
  /** The Pod is being deleted, and the session has no operation in progress or cannot wait any longer. */
  | { type: "MOVE" }
  /** The files are in the artifact store. */
  | { type: "SAVED"; snapshot: ArtifactRef }
  /** The files could not be saved, and the Run's status reports why. */
  | { type: "SAVE_FAILED" }
  /** No client was connected for the lease timeout, or no request arrived for the idle timeout. */
  | { type: "EXPIRE"; message: string };

/** The effects that the agent executes. Each is idempotent. */
export type SessionEffect =
  /** Write Finalizing, and stop accepting requests. */
  | { type: "finalize"; message: string }
  /** The attempt succeeds, and its results are stored. */
  | { type: "complete" }
  /** Stop the session's operations, and save its files. Results in SAVED or SAVE_FAILED. */
  | { type: "save" }
  /** The attempt ends with a pause. */
  | { type: "pause"; snapshot: ArtifactRef }
  /** Like `save`, but new operations wait for the next Pod instead of failing. */
  | { type: "saveToMove" }
  /** The attempt ends, and the session continues on another Pod. */
  | { type: "move"; snapshot: ArtifactRef }
  /** The attempt ends with a timeout. */
  | { type: "expire"; message: string };

export interface SessionContext {
  /** A human-readable explanation of why the session ends. */
  message?: string;
}

const keepMessage = (_: SessionContext, { message }: { message: string }): SessionContext => ({ message });

const base = setup({
  types: {} as MachineTypes<SessionContext, SessionEvent, SessionEffect>,
  actions: {
    finalize: emit(({ context }) => ({ type: "finalize" as const, message: context.message ?? "" })),
    complete: emit({ type: "complete" }),
    save: emit({ type: "save" }),
    pause: emit(({ event }) => {
      assertEvent(event, "SAVED");
      return { type: "pause" as const, snapshot: event.snapshot };
    }),
    saveToMove: emit({ type: "saveToMove" }),
    move: emit(({ event }) => {
      assertEvent(event, "SAVED");
      return { type: "move" as const, snapshot: event.snapshot };
    }),
    expire: emit(({ context }) => ({ type: "expire" as const, message: context.message ?? "" })),
  },
});

/**
 * The lifecycle of a session or function while its attempt is Executing. The attempt statechart handles the other ways
 * in which it can end: spec.timeout, cancellation and a lost Pod.
 */
export const sessionMachine = base.createMachine({
  id: "session",
  description:
    "A session or function, as tracked by the agent in its Pod. It becomes ready, serves requests, and then drains, expires, is paused or moves.",
  context: {},
  initial: "Opening",
  states: {
    Opening: {
      description: "Setup is complete, and the agent is marking the Run as Ready.",
      on: {
        ANNOUNCED: {
          target: "Open",
          description: "The Run is Ready, and its status contains the endpoint for requests.",
          meta: { writer: "agent" },
        },
      },
    },
    Open: {
      description: "The session or function is accepting requests.",
      on: {
        DRAIN: {
          target: "Draining",
          actions: [remember(keepMessage), "finalize"],
          description: "A drain was requested. New requests are rejected.",
          meta: { writer: "agent", reason: "Finalizing" },
        },
        PAUSE: {
          target: "Saving",
          actions: "save",
          description: "A pause of the session was requested.",
          meta: { writer: "agent" },
        },
        MOVE: {
          target: "Moving",
          actions: "saveToMove",
          description: "The Pod is being deleted, and the session is idle or cannot wait any longer.",
          meta: { writer: "agent" },
        },
        EXPIRE: {
          target: "Expired",
          actions: [remember(keepMessage), "expire"],
          description: "The session or function is no longer in use.",
          meta: { writer: "agent", reason: "Timeout" },
        },
      },
    },
    Draining: {
      description: "The requests that were already accepted are finishing.",
      on: {
        FINISHED: {
          target: "Drained",
          actions: "complete",
          description: "All requests have finished.",
          meta: { writer: "agent" },
        },
      },
    },
    Saving: {
      description: "The agent rejects new operations, stops the running operations, and saves the session's files.",
      on: {
        SAVED: {
          target: "Saved",
          actions: "pause",
          description: "The files are in the artifact store.",
          meta: { writer: "agent" },
        },
        SAVE_FAILED: {
          target: "Open",
          description: "The files could not be saved. They stay on the Pod, and the session accepts operations again.",
          meta: { writer: "agent", reason: "PauseFailed" },
        },
      },
    },
    Moving: {
      description:
        "The agent stops the running operations and saves the session's files. New operations wait for the next Pod.",
      on: {
        SAVED: {
          target: "Moved",
          actions: "move",
          description: "The files are in the artifact store.",
          meta: { writer: "agent", reason: "Moving" },
        },
        SAVE_FAILED: {
          target: "Open",
          description: "The files could not be saved. The session continues for as long as its Pod exists.",
          meta: { writer: "agent", reason: "PauseFailed" },
        },
      },
    },
    Moved: { tags: ["terminal"], description: "The files are saved. The Run is scheduled again next." },
    Saved: { tags: ["terminal"], description: "The files are saved. The Run becomes Paused next." },
    Drained: { tags: ["terminal"], description: "All requests have finished. The results are stored next." },
    Expired: { tags: ["terminal"], description: "The session or function was unused for too long." },
  },
});

export type SessionSnapshot = SnapshotFrom<typeof sessionMachine>;

/** Returns a session that is set up but has not been announced yet. */
export function newSession(): SessionSnapshot {
  return sessionMachine.resolveState({ value: "Opening", context: {} });
}
