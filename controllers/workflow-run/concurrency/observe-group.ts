import { isTrial } from "#api/workflows/trials.ts";
import type { GroupFacts, GroupMember, PreviousWork } from "#machines/concurrency/group.ts";
import type { concurrencyMachine } from "#machines/concurrency/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { byAge, idOf, type Member } from "./members.ts";

/** A concurrency group, as the member `own` sees it. */
export interface ObservedGroup {
  readonly own: Member;
  /** All members in the cache, oldest first. */
  readonly members: readonly Member[];
  /** The groups of the jobs and runs that enclose this member. */
  readonly enclosingGroups: readonly string[];
  readonly previousWork?: PreviousWork;
  /** The members that wait for each other, beginning with this member. */
  readonly cycle?: readonly Member[] | undefined;
}

const nameOf = ({ run, job }: Member) => `${job === undefined ? "" : `job ${job} of `}WorkflowRun ${run.metadata.name}`;

export function memberFacts(member: Member): GroupMember {
  const { phase, isReserved, cancelInProgress, queue, limit } = member;
  return {
    name: nameOf(member),
    phase,
    ...(isTrial(member.run) && { isTrial: true }),
    ...(isReserved && { isReserved }),
    ...(cancelInProgress && { cancelInProgress }),
    ...(queue && { queue }),
    ...(limit && { limit }),
  };
}

export function groupFacts({ own, members, enclosingGroups, previousWork, cycle }: ObservedGroup): GroupFacts {
  const cached = members.find((member) => idOf(member) === idOf(own));
  const others = members.filter((member) => member !== cached);
  return {
    enclosingGroups,
    older: others.filter((member) => byAge(member, own) < 0).map(memberFacts),
    own: cached && memberFacts(cached),
    newer: others.filter((member) => byAge(own, member) < 0).map(memberFacts),
    ...previousWork,
    cycle: cycle?.map((member) => ({
      name: nameOf(member),
      group: member.group,
      joinOrder: cycle.filter((other) => byAge(other, member) < 0).length,
      ...(isTrial(member.run) && { isTrial: true }),
    })),
  };
}

export const groupObservers: Observers<typeof concurrencyMachine, ObservedGroup> = { GROUP_SEEN: groupFacts };
