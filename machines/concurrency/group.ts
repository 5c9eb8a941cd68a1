/** Decides which members of a concurrency group are next, and when the group is free. */
import type { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";

export interface GroupMember extends Pick<ConcurrencyStatus, "phase" | "cancelInProgress" | "queue" | "limit"> {
  readonly name: string;
  readonly isTrial?: boolean;
  /** The member was admitted in an earlier reconcile, whose status write may not be visible yet. */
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
  /** The `terminationGracePeriod` of that Run's Pod, if it has one. */
  readonly gracePeriodMs?: number;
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
  /** The members that wait for each other, beginning with this member. */
  readonly cycle?: readonly CycleMember[] | undefined;
}

export interface CycleMember extends Pick<GroupMember, "name" | "isTrial"> {
  /** The group that the member waits for. */
  readonly group: string;
  /** The number of members of the cycle that joined their groups earlier. */
  readonly joinOrder: number;
}

/** A trial counts as newer than any other member, so that it is the member to cancel. */
export const trialsLast = (a: Pick<GroupMember, "isTrial">, b: Pick<GroupMember, "isTrial">): number =>
  Number(a.isTrial === true) - Number(b.isTrial === true);

export function isNewestInCycle({ cycle = [] }: GroupFacts): boolean {
  const [own, ...others] = cycle;
  return own !== undefined && others.every((other) => (trialsLast(own, other) || own.joinOrder - other.joinOrder) > 0);
}

/**
 * Returns the members that hold the group, or are next to hold it. `members` is sorted by age. The lowest limit among
 * the admitted members applies. No member overtakes another, so a member with a low limit cannot starve.
 */
export function admittedOf<Member extends Omit<GroupMember, "name">>(members: readonly Member[]): Member[] {
  const admitted = holdersOf(members);
  let limit = lowestLimit(admitted);
  for (const next of waitersOf(members)) {
    limit = Math.min(limit, next.limit ?? 1);
    if (admitted.length >= limit) break;

    admitted.push(next);
  }

  return admitted;
}

const holdersOf = <Member extends Omit<GroupMember, "name">>(members: readonly Member[]): Member[] =>
  members.filter(({ phase }) => phase !== "Pending");

/** Returns the waiting members in the order in which they start. */
function waitersOf<Member extends Omit<GroupMember, "name">>(members: readonly Member[]): Member[] {
  const waiting = members.filter(({ phase }) => phase === "Pending");
  return [...waiting.filter((member) => member.isReserved), ...waiting.filter((member) => !member.isReserved)];
}

/**
 * Returns, for each member that a lower limit holds back, the member ahead that sets this limit. Among equal limits, it
 * selects the member that starts last, so the result rarely changes while the queue advances. `members` is sorted by
 * age.
 */
export function limitersOf<Member extends Omit<GroupMember, "name">>(members: readonly Member[]): Map<Member, Member> {
  const limiters = new Map<Member, Member>();
  let limiter: Member | undefined;
  for (const member of [...holdersOf(members), ...waitersOf(members)]) {
    if (limiter !== undefined && (limiter.limit ?? 1) < (member.limit ?? 1)) limiters.set(member, limiter);
    else limiter = member;
  }

  return limiters;
}

/** Returns the member ahead whose lower limit applies to this member. */
export const limiterIn = ({ older, own, newer }: GroupFacts): GroupMember | undefined =>
  own && limitersOf([...older, own, ...newer]).get(own);

export const lowestLimit = (members: readonly Pick<GroupMember, "limit">[]): number =>
  members.reduce((lowest, { limit = 1 }) => Math.min(lowest, limit), Number.POSITIVE_INFINITY);

const admittedIn = ({ older, own, newer }: GroupFacts) => admittedOf([...older, ...(own ? [own] : []), ...newer]);

/** Names a member that this member has to wait for. */
export function memberAhead(group: GroupFacts): string | undefined {
  const admitted = admittedIn(group);
  return group.own && admitted.includes(group.own) ? undefined : admitted[0]?.name;
}

/** A trial can displace only another trial. */
const competitorsAmong = (members: readonly GroupMember[], { own }: GroupFacts): readonly GroupMember[] =>
  own?.isTrial ? members : members.filter(({ isTrial }) => !isTrial);

export function waitingAhead(group: GroupFacts): number {
  const admitted = admittedIn(group);
  return competitorsAmong(group.older, group).filter((member) => !admitted.includes(member)).length;
}

/** Returns the newest member that cancels this member, or takes its place as the only waiting member. */
export function successorIn(group: GroupFacts): GroupMember | undefined {
  // A member with a limit keeps its position in the queue.
  const ahead = group.own?.limit === undefined ? memberAhead(group) : undefined;
  return competitorsAmong(group.newer, group).findLast(
    ({ name, cancelInProgress, queue }) =>
      cancelInProgress || (ahead !== undefined && name !== ahead && queue !== "max"),
  );
}

/**
 * A deleted Run cannot report that its program has exited. By default, the agent kills the program 2 seconds after it
 * sees the deletion.
 */
export const exitMs = 10_000;

/** Names the work of a previous member that may still be executing. */
export function leftoverIn({
  unfinished = [],
  workspaces = [],
  sinceRunDeletedMs = Infinity,
  gracePeriodMs = 0,
}: PreviousWork): string | undefined {
  // An agent releases a deleted workspace only after all of its programs have exited.
  const workspace = workspaces.find(({ isDeleted, hasOwner }) => isDeleted || !hasOwner);
  return unfinished[0] ?? workspace?.name ?? (sinceRunDeletedMs < exitMs + gracePeriodMs ? "the programs" : undefined);
}
