import type { concurrencyMachine, GroupFacts } from "#machines/concurrency/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { Member } from "./members.ts";

/** A concurrency group, as one of its members sees it. */
export interface GroupSeen {
  /** The other members, oldest first. */
  readonly older: readonly Member[];
  readonly newer: readonly Member[];
  /** The member whose turn it is, if that is one of the others. */
  readonly first: Member | undefined;
  /** The groups of the jobs and runs that enclose this member. */
  readonly enclosingGroups: readonly string[];
  /** Names the work of a previous member that has not ended. */
  readonly leftover?: string | undefined;
  /** The members that wait for each other, if this member is the newest of them. */
  readonly cycle?: readonly Member[] | undefined;
}

const nameOf = ({ run, job }: Member) => `${job === undefined ? "" : `job ${job} of `}WorkflowRun ${run.metadata.name}`;

export const groupFacts = ({ older, newer, first, enclosingGroups, leftover, cycle }: GroupSeen): GroupFacts => ({
  enclosingGroups,
  first: first && nameOf(first),
  waitingAhead: older.filter((one) => one !== first).length,
  newer: newer.map((one) => ({ name: nameOf(one), cancelInProgress: one.cancelInProgress, queue: one.queue })),
  leftover,
  cycle: cycle?.map((one) => ({ name: nameOf(one), group: one.group })),
});

export const groupObservers: Observers<typeof concurrencyMachine, GroupSeen> = { GROUP_SEEN: groupFacts };
