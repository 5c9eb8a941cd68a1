/** Decides which member of a concurrency group is next, and when the group is free. */
import type { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";

export interface GroupMember extends Pick<ConcurrencyStatus, "phase" | "cancelInProgress" | "queue"> {
  readonly name: string;
  /** The member was first in an earlier reconcile, whose status write may not be visible yet. */
  readonly isReserved?: boolean;
}

/** The work that can outlast a member, usually because its WorkflowRun was deleted. */
export interface PreviousWork {
  /** The unfinished WorkflowRuns, Batches and Runs in the group, by kind and name. */
  readonly unfinished?: readonly string[];
  /** The workspaces in the group whose jobs are not known to have ended. */
  readonly workspaces?: readonly { readonly name: string; readonly isDeleted: boolean; readonly hasOwner: boolean }[];
  /** The time since an unfinished Run in the group was deleted, or may have been deleted unnoticed. */
  readonly sinceRunDeletedMs?: number;
}

/** A concurrency group, as one member sees it. */
export interface GroupFacts extends PreviousWork {
  /** The groups of the jobs and runs that enclose this member. */
  readonly enclosingGroups: readonly string[];
  /** The members that joined earlier and later, oldest first. */
  readonly older: readonly GroupMember[];
  readonly newer: readonly GroupMember[];
  /** This member, unless it has left the group in the meantime. */
  readonly own?: GroupMember | undefined;
  /** The name of a member that joined before an upgrade, under the group's earlier name. */
  readonly legacyMember?: string | undefined;
  /** The members that wait for each other, and the group that each waits for. Set only for the newest, which is listed first. */
  readonly cycle?: readonly { readonly name: string; readonly group: string }[] | undefined;
}

/** Returns the member that holds the group, or is next to hold it. `members` is sorted by age. */
export const firstOf = <Member extends Omit<GroupMember, "name">>(members: readonly Member[]): Member | undefined =>
  members.find(({ phase }) => phase !== "Pending") ?? members.find(({ isReserved }) => isReserved) ?? members[0];

const firstIn = ({ older, own, newer }: GroupFacts) => firstOf([...older, ...(own ? [own] : []), ...newer]);

/** Names the other member that holds the group, or is next to hold it. */
export function memberAhead(group: GroupFacts): string | undefined {
  const first = firstIn(group);
  return first === group.own ? group.legacyMember : first?.name;
}

export function waitingAhead(group: GroupFacts): number {
  const first = firstIn(group);
  return group.older.filter((member) => member !== first).length;
}

/** Returns the newest member that cancels this member, or takes its place as the only waiting member. */
export function successorIn(group: GroupFacts): GroupMember | undefined {
  const ahead = memberAhead(group);
  return group.newer.findLast(
    ({ name, cancelInProgress, queue }) =>
      cancelInProgress || (ahead !== undefined && name !== ahead && queue !== "max"),
  );
}

/** A deleted Run cannot report that its program has exited. The agent kills the program 2 seconds after it sees the deletion. */
export const exitMs = 10_000;

/** Names the work of a previous member that may still be executing. */
export function leftoverIn({
  unfinished = [],
  workspaces = [],
  sinceRunDeletedMs = exitMs,
}: PreviousWork): string | undefined {
  // An agent releases a deleted workspace only after all of its programs have exited.
  const workspace = workspaces.find(({ isDeleted, hasOwner }) => isDeleted || !hasOwner);
  return unfinished[0] ?? workspace?.name ?? (sinceRunDeletedMs < exitMs ? "the programs" : undefined);
}
