/** Pauses the timeout of a job while it waits behind other work: before its first step, after a gate, or in a move. */
import { parseTime, timestamp } from "#util/time.ts";
import { write } from "../lib/write.ts";
import { facts } from "../work/start.ts";
import type { JobFields } from "./status.ts";

export interface QueueFacts {
  /** What the job is waiting for. It is `Nothing` once its step has a Pod or has ended. */
  readonly waitsFor: "OtherWork" | "Runtime" | "LargerPod" | "PodStart" | "Nothing";
  /** Since when that has been the case, in milliseconds since the epoch. */
  readonly since: number;
}

type GuardArgs = { readonly context: { readonly status: JobFields } };

/** Whether the wait ends without anyone's help. Any other wait needs the timeout, because it may never end. */
export const pausesTimeout = ({ waitsFor }: QueueFacts): boolean => waitsFor === "OtherWork";

export const queueTimeGuards = {
  /**
   * The job has started waiting behind other work. A missing Runtime, an impossible request or a Pod's start does not
   * count.
   */
  joinedQueue: ({ context }: GuardArgs, queue: QueueFacts) =>
    pausesTimeout(queue) && context.status.queuedSince === undefined,
  /** The job is no longer waiting behind other work. */
  leftQueue: ({ context }: GuardArgs, queue: QueueFacts) =>
    !pausesTimeout(queue) && context.status.queuedSince !== undefined,
};

function joinQueue(fields: JobFields, { since }: QueueFacts): JobFields {
  return { ...fields, queuedSince: timestamp(since) };
}

function leaveQueue({ queuedSince, queuedMs = 0, ...fields }: JobFields, { since }: QueueFacts): JobFields {
  const waitedMs = Math.max(0, since - (parseTime(queuedSince) ?? since));
  return { ...fields, queuedMs: queuedMs + Math.round(waitedMs) };
}

export const joinsQueue = {
  guard: { type: "joinedQueue", params: facts<QueueFacts> },
  actions: write(joinQueue),
  description:
    "The job waits for free capacity before its first step, after a gate, or in a move. Its timeout is paused.",
  meta: { writer: "controller" },
} as const;

export const leavesQueue = {
  guard: { type: "leftQueue", params: facts<QueueFacts> },
  actions: write(leaveQueue),
  description: "The job records how long it has waited, and its timeout continues.",
  meta: { writer: "controller" },
} as const;
