import type { GroupMember } from "#machines/concurrency/group.ts";
import { type ConcurrencyEvent, restoreConcurrency } from "#machines/concurrency/machine.ts";
import { timestamp } from "#util/time.ts";
import type { Samples, Walk } from "./samples.ts";

export const pending = (name: string, more: Partial<GroupMember> = {}): GroupMember => ({
  name,
  phase: "Pending",
  ...more,
});
const holder = pending("a", { phase: "InProgress" });
const workspace = { name: "PersistentWorkspace a", isDeleted: false, hasOwner: true };

export const alone = { type: "GROUP_SEEN", enclosingGroups: [], older: [], own: pending("own"), newer: [] } as const;
export const behind = { ...alone, older: [holder] };
export const behindQueue = (length: number) => ({
  ...alone,
  older: [holder, ...Array.from({ length }, (_, n) => pending(`m${n}`))],
});
export const afterDeletion = { ...alone, sinceRunDeletedMs: 9999 };
export const inCycle = {
  ...behind,
  cycle: [
    { name: "own", group: "group", joinOrder: 1 },
    { name: "b", group: "other", joinOrder: 0 },
  ],
} as const;

/** Each member has a number in the order of joining, and a flag for a trial. The first member is the observer. */
const cycleOf = (...members: (readonly [number, boolean])[]) => ({
  ...behind,
  cycle: members.map(([joinOrder, isTrial], n) => ({ name: `m${n}`, group: `g${n}`, joinOrder, isTrial })),
});

const limited = { ...alone, own: pending("own", { limit: 2 }), older: [{ ...holder, limit: 3 }] };

const samples: Samples<ConcurrencyEvent> = {
  SETTINGS_INVALID: [{ type: "SETTINGS_INVALID", message: "concurrency: queue must be single or max" }],
  GROUP_SEEN: [
    alone,
    behind,
    inCycle,
    cycleOf([1, false], [0, false], [2, false]),
    cycleOf([0, true], [1, false]),
    cycleOf([1, false], [0, true]),
    cycleOf([0, true], [1, true]),
    afterDeletion,
    { ...inCycle, newer: [pending("b")] },
    { ...alone, sinceRunDeletedMs: 10_000, gracePeriodMs: 2000 },
    { ...alone, sinceRunDeletedMs: 10_000, workspaces: [workspace] },
    { ...afterDeletion, workspaces: [{ ...workspace, isDeleted: true }] },
    { ...alone, workspaces: [{ ...workspace, hasOwner: false }] },
    { ...afterDeletion, unfinished: ["Run a", "Run b"] },
    { ...behind, unfinished: ["Run a"] },
    { ...alone, older: [pending("a")] },
    { ...alone, enclosingGroups: ["other", "group"] },
    {
      ...alone,
      enclosingGroups: ["other"],
      older: behindQueue(100).older.slice(1),
      own: pending("own", { isReserved: true }),
      newer: [pending("b")],
    },
    { ...alone, newer: [pending("b", { cancelInProgress: true }), pending("c")] },
    { ...alone, newer: [pending("b", { isReserved: true })] },
    { ...alone, own: undefined, newer: [pending("b")] },
    { ...alone, own: pending("own", { isReserved: true }), newer: [pending("b", { phase: "Cancelling" })] },
    { ...behind, newer: [pending("b"), pending("c")] },
    { ...behindQueue(99), newer: [pending("b", { queue: "max" })] },
    behindQueue(100),
    limited,
    { ...limited, unfinished: ["Run a"] },
    { ...limited, older: [holder], newer: [pending("b")] },
    { ...limited, newer: [pending("b", { limit: 3, isReserved: true })] },
    { ...limited, older: behindQueue(100).older },
  ],
};

export const queued = restoreConcurrency({ phase: "Pending", group: "group", joinTime: timestamp(0), queue: "max" });

export const concurrencyWalk: Walk = {
  samples,
  starts: [queued],
  minimumPaths: 7,
  essence: ({ value, context }) => [value, context.status.message, context.status.queue],
};
