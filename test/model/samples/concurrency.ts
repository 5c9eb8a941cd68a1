import { type ConcurrencyEvent, restoreConcurrency } from "#machines/concurrency/machine.ts";
import { timestamp } from "#util/time.ts";
import type { Samples, Walk } from "./samples.ts";

export const alone = { type: "GROUP_SEEN", enclosingGroups: [], waitingAhead: 0, newer: [] } as const;
export const behind = { ...alone, first: "a" } as const;
export const inCycle = {
  ...behind,
  cycle: [
    { name: "own", group: "group" },
    { name: "b", group: "other" },
  ],
} as const;

const samples: Samples<ConcurrencyEvent> = {
  SETTINGS_INVALID: [{ type: "SETTINGS_INVALID", message: "concurrency: queue must be single or max" }],
  GROUP_SEEN: [
    alone,
    behind,
    inCycle,
    { ...inCycle, newer: [{ name: "b" }] },
    { ...alone, leftover: "Run a" },
    { ...alone, enclosingGroups: ["other", "group"] },
    { ...alone, enclosingGroups: ["other"], waitingAhead: 100, newer: [{ name: "b" }] },
    { ...alone, newer: [{ name: "b", cancelInProgress: true }, { name: "c" }] },
    { ...alone, first: "b", newer: [{ name: "b" }] },
    { ...behind, newer: [{ name: "b" }, { name: "c" }] },
    { ...behind, waitingAhead: 99, newer: [{ name: "b", queue: "max" }] },
    { ...behind, waitingAhead: 100 },
  ],
};

export const queued = restoreConcurrency({ phase: "Pending", group: "group", joinTime: timestamp(0), queue: "max" });

export const concurrencyWalk: Walk = {
  samples,
  starts: [queued],
  minimumPaths: 7,
  essence: ({ value, context }) => [value, context.status.message, context.status.queue],
};
