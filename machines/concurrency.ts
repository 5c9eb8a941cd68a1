import { setup } from "xstate";
import { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { clip } from "./lib/text.ts";
import { write } from "./lib/write.ts";

/** The workflow-run controller sends every event. A `message` names the other member. */
export type ConcurrencyEvent =
  /** Another member of the group is in progress. */
  | { type: "WAIT"; message: string }
  /** This member is first in its group. */
  | { type: "PROCEED" }
  /** A newer member replaces this one. */
  | { type: "SUPERSEDE"; message: string };

type Fields = Omit<ConcurrencyStatus, "phase">;

const setMessage = (fields: Fields, { message }: { message: string }): Fields => ({
  ...fields,
  message: clip(message),
});
const proceed = ({ message: _, ...fields }: Fields): Fields => fields;

/** The state of a WorkflowRun or a job in its concurrency group. */
export const concurrencyMachine = setup({
  types: {
    context: {} as { status: Fields },
    events: {} as ConcurrencyEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  guards: {
    waitMessageChanged: ({ context }, { message }: { message: string }) => context.status.message !== clip(message),
  },
}).createMachine({
  id: "concurrency",
  description:
    "In a concurrency group, at most one run or job is in progress. By default, at most one is pending. Each member leaves the group when it finishes.",
  context: { status: { group: "", joinTime: "" } },
  initial: "Pending",
  states: {
    Pending: {
      description: "The run or job is ready to start and is waiting for its turn.",
      on: {
        WAIT: {
          guard: { type: "waitMessageChanged", params: ({ event }) => event },
          actions: write(setMessage),
          description: "The status message shows which other run or job in the group is in progress.",
          meta: { writer: "controller" },
        },
        PROCEED: {
          target: "InProgress",
          actions: write(proceed),
          description: "No other run or job in the group is ahead of this one.",
          meta: { writer: "controller" },
        },
        SUPERSEDE: {
          target: "Cancelled",
          actions: write(setMessage),
          description:
            "The run or job was replaced by a newer one in the group, or it would have to wait for its own parent.",
          meta: { writer: "controller" },
        },
      },
    },
    InProgress: {
      description: "The run or job is in progress. Others in the group wait until it finishes.",
      on: {
        SUPERSEDE: {
          target: "Cancelling",
          actions: write(setMessage),
          description: "A newer run or job in the group specifies cancel-in-progress.",
          meta: { writer: "controller" },
        },
      },
    },
    Cancelling: {
      tags: ["terminal"],
      description: "The run or job is being stopped. The next run or job in the group waits until cleanup is complete.",
    },
    Cancelled: { tags: ["terminal"], description: "The run or job is cancelled before it starts." },
  },
});

/** Converts between the statechart's state and the stored status. */
export const { restore: restoreConcurrency, toStatus: concurrencyStatus } = stored(
  concurrencyMachine,
  ConcurrencyStatus,
);
