import { setup } from "xstate";
import { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { clip } from "./lib/text.ts";
import { write } from "./lib/write.ts";

/** The workflow-run controller fires every event; a `message` names the other one. */
export type ConcurrencyEvent =
  /** Another one of the group is in progress. */
  | { type: "WAIT"; message: string }
  /** It is the first of its group. */
  | { type: "PROCEED" }
  /** A later one takes its place. */
  | { type: "SUPERSEDE"; message: string };

type Fields = Omit<ConcurrencyStatus, "phase">;

const say = (fields: Fields, { message }: { message: string }): Fields => ({ ...fields, message: clip(message) });
const proceed = ({ message: _, ...fields }: Fields): Fields => fields;

/** The place of a WorkflowRun, or of a job, in its concurrency group. */
export const concurrencyMachine = setup({
  types: {
    context: {} as { status: Fields },
    events: {} as ConcurrencyEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  guards: {
    waitIsNews: ({ context }, { message }: { message: string }) => context.status.message !== clip(message),
  },
}).createMachine({
  id: "concurrency",
  description:
    "Of a concurrency group one run or job is in progress and one is pending. Each leaves the group with its end.",
  context: { status: { group: "", joinTime: "" } },
  initial: "Pending",
  states: {
    Pending: {
      description: "It would begin, and waits for its turn.",
      on: {
        WAIT: {
          guard: { type: "waitIsNews", params: ({ event }) => event },
          actions: write(say),
          description: "Whom it waits for is written for people.",
          meta: { writer: "controller" },
        },
        PROCEED: {
          target: "InProgress",
          actions: write(proceed),
          description: "Nobody is before it any more.",
          meta: { writer: "controller" },
        },
        SUPERSEDE: {
          target: "Cancelled",
          actions: write(say),
          description: "A later one waits in its place, or it would wait for the run that it is a part of.",
          meta: { writer: "controller" },
        },
      },
    },
    InProgress: {
      description: "It is its turn, until it has ended.",
      on: {
        SUPERSEDE: {
          target: "Cancelling",
          actions: write(say),
          description: "A later one says cancel-in-progress.",
          meta: { writer: "controller" },
        },
      },
    },
    Cancelling: { tags: ["terminal"], description: "It is stopped; the next one waits until it has cleaned up." },
    Cancelled: { tags: ["terminal"], description: "It ends without having begun." },
  },
});

/** How its state is stored. */
export const { restore: restoreConcurrency, toStatus: concurrencyStatus } = stored(
  concurrencyMachine,
  ConcurrencyStatus,
);
