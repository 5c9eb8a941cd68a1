/** Observes the members of each concurrency group, across WorkflowRuns. */

import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { inheritedGroups } from "#api/workflows/concurrency-groups.ts";
import { groupsOf, type Informers } from "#controllers/informers.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { admittedOf, limitersOf } from "#machines/concurrency/group.ts";
import {
  type ConcurrencyEvent,
  concurrencyMachine,
  isDeadlocked,
  isReplaced,
  restoreConcurrency,
  slotMessage,
} from "#machines/concurrency/machine.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import type { Clock } from "#system/ports.ts";
import { jsonEqual } from "#util/json.ts";
import { isNeededBy } from "#workflows/runs/calls.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { createFamily } from "../run/family.ts";
import { cycleFrom, findDeadlocks, type Waiter } from "./deadlocks.ts";
import { watchLeftovers } from "./leftovers.ts";
import { byAge, groupKeyOf, groupsAround, idOf, type Member, memberAbove, memberAround, membersOf } from "./members.ts";
import { groupFacts, groupObservers, memberFacts, type ObservedGroup } from "./observe-group.ts";

/** The events that are due for a run's stored group memberships, by job. The key `undefined` is the run itself. */
export type GroupEvents = ReadonlyMap<string | undefined, ConcurrencyEvent | undefined>;

/** Returns a function that determines the events that are due for the memberships of a run. */
export function createGroups(
  ...deps: Parameters<typeof watchGroups>
): (run: WorkflowRun, time: ReconcileTime) => GroupEvents {
  const observeGroups = watchGroups(...deps);
  return (run, time) =>
    new Map(
      observeGroups(run, time).map((group) => {
        const { run: _, ...membership } = group.own;
        return [membership.job, nextEvent(concurrencyMachine, restoreConcurrency(membership), groupObservers, group)];
      }),
    );
}

/**
 * Returns a function that reads the groups of a run and its jobs from the caches.
 * @param wake called with each run for which an event may have become due
 */
export function watchGroups(
  informers: Informers,
  clock: Clock,
  wake: (run: WorkflowRun) => void,
): (run: WorkflowRun, time: ReconcileTime) => ObservedGroup[] {
  const cache = informers.workflowRuns;
  const family = createFamily(informers);
  /** The members that were allowed to proceed, by group. Other runs are reconciled while that is being written. */
  const reserved = new Map<string, ReadonlySet<string>>();
  const workBefore = watchLeftovers(informers, clock, (key) => {
    for (const { phase, run } of admittedOf(membersIn(key))) if (phase === "Pending") wake(run);
  });

  cache.onChange((old, next) => {
    const run = next ?? old;
    if (run === undefined || jsonEqual(relevantFields(old), relevantFields(next))) return;

    for (const key of new Set([old, next].flatMap((member) => (member === undefined ? [] : groupsOf(member))))) {
      wakeMembers(key);
    }

    // The member to cancel can be in another group than the member that has closed the cycle.
    for (const [newest] of deadlocksAround(run)) if (newest !== undefined) wake(newest.run);
  });

  function wakeMembers(key: string): void {
    const queue = queueOf(membersIn(key));
    if (queue.members.length === 0) reserved.delete(key);

    for (const member of queue.members) if (!isUnaffected(member, queue)) wake(member.run);
  }

  /** Yields each call above a run as the caller and the called run, from the inside out. */
  function* callsAbove(run: WorkflowRun): Generator<[WorkflowRun, WorkflowRun]> {
    let called = run;
    for (let level = 1; level < maxLevels; level++) {
      const caller = family.parentOf(called);
      if (caller === undefined) return;

      yield [caller, called];
      called = caller;
    }
  }

  function enclosingGroups({ run, job }: Member): string[] {
    // A stored run from before release 0.3.0 has no annotation with the groups of its callers.
    const above = callsAbove(run).flatMap(([caller, { metadata }]) =>
      groupsAround(caller, metadata.labels?.[labels.job]),
    );
    return [...new Set([...(job === undefined ? inheritedGroups(run.metadata) : groupsAround(run)), ...above])];
  }

  function membersIn(key: string): Member[] {
    return cache
      .byIndex("group", key)
      .flatMap(membersOf)
      .filter((member) => groupKeyOf(member) === key && !isDeadlocked(member, enclosingGroups(member)))
      .map((member) => ({ ...member, isReserved: reserved.get(key)?.has(idOf(member)) === true }))
      .sort(byAge);
  }

  /** Whether a member of the group is about to be replaced. */
  function isChanging(members: readonly Member[]): boolean {
    return members.some(
      (member) =>
        member.phase !== "Cancelling" && isReplaced(groupFacts({ own: member, members, enclosingGroups: [] })),
    );
  }

  /** Returns the deadlocks in the run's namespace. */
  function deadlocksAround(run: WorkflowRun): Waiter[][] {
    const waiters = cache
      .byIndex("waitsForGroup", run.metadata.namespace ?? "")
      .flatMap(membersOf)
      .map((member) => ({ ...member, blocks: enclosingGroups(member) }))
      .filter(
        (member) => member.phase === "Pending" && member.blocks.length > 0 && !isDeadlocked(member, member.blocks),
      );
    const membersNamed = memoize((group) => membersIn(groupKeyOf({ run, group })));
    const changes = memoize((group) => isChanging(membersNamed(group)));
    return findDeadlocks(waiters, {
      membersIn: membersNamed,
      holderOf: (waiter, members) =>
        memberAround(waiter.run, undefined, members) ?? memberAbove(waiter.run, members, family),
      keepsWaiting: (waiter) => !awaitsStop(waiter.run) && ![waiter.group, ...waiter.blocks].some(changes),
    });
  }

  /** Whether a caller's stop has yet to reach a run. After that, only the run's cleanup jobs still wait. */
  function awaitsStop(run: WorkflowRun): boolean {
    return callsAbove(run).some(
      ([caller, called]) => !isNeededBy(caller, called) && called.status?.phase !== "Stopping",
    );
  }

  function reserve(key: string): GroupQueue {
    const queue = queueOf(membersIn(key));
    if (queue.admitted.size > 0) reserved.set(key, queue.admitted);
    return queue;
  }

  function observeGroup(
    own: Member,
    queue: GroupQueue,
    cycle: Waiter[] | undefined,
    time: ReconcileTime,
  ): ObservedGroup | undefined {
    if (cycle === undefined && isUnaffected(own, queue)) return undefined;

    const { members, admitted } = queue;
    const enclosing = enclosingGroups(own);
    // An empty group means that the cache no longer has this member, so the group could not be reserved for it.
    if (members.length === 0 && !isDeadlocked(own, enclosing)) return undefined;

    const isNext = own.phase === "Pending" && admitted.has(idOf(own));
    const holders = members.filter(({ phase }) => phase !== "Pending");
    return {
      own,
      members,
      enclosingGroups: enclosing,
      cycle,
      ...(isNext && { previousWork: workBefore(own, holders, time) }),
    };
  }

  return (run, time) => {
    const members = membersOf(run);
    const cycles = members.some(({ phase }) => phase === "Pending") ? deadlocksAround(run) : [];
    const queues = memoize(reserve);
    return members.flatMap((own) => observeGroup(own, queues(groupKeyOf(own)), cycleFrom(own, cycles), time) ?? []);
  };
}

/** The members of one group, oldest first. */
interface GroupQueue {
  readonly members: readonly Member[];
  /** The IDs of the members that hold the group, or are next to hold it. */
  readonly admitted: ReadonlySet<string>;
  /** The members ahead whose lower limits apply, by the ID of the member that they hold back. */
  readonly limiters: ReadonlyMap<string, Member>;
  readonly hasCancelInProgress: boolean;
}

const queueOf = (members: readonly Member[]): GroupQueue => ({
  members,
  admitted: new Set(admittedOf(members).map(idOf)),
  limiters: new Map([...limitersOf(members)].map(([member, limiter]) => [idOf(member), limiter])),
  hasCancelInProgress: members.some(({ cancelInProgress }) => cancelInProgress),
});

/**
 * Whether a member with a limit is in progress, or is not next and reports the limit that applies. No event can be due
 * for such a member, and its queue can be too long to observe every member whenever the queue moves.
 */
function isUnaffected(member: Member, { admitted, limiters, hasCancelInProgress }: GroupQueue): boolean {
  if (member.limit === undefined || hasCancelInProgress) return false;
  if (member.phase !== "Pending") return true;
  if (admitted.has(idOf(member))) return false;

  const limiter = limiters.get(idOf(member));
  return member.message === slotMessage(member, member.limit, limiter && memberFacts(limiter));
}

function memoize<Value>(compute: (key: string) => Value): (key: string) => Value {
  const values = new Map<string, Value>();
  return (key) => {
    const value = values.get(key) ?? compute(key);
    values.set(key, value);
    return value;
  };
}

/** Returns the parts of a run that affect the other members of its groups. */
function relevantFields(run: WorkflowRun | undefined): unknown {
  const members = run === undefined ? [] : membersOf(run);
  return [members.map((member) => [idOf(member), member.phase]), run?.status?.phase === "Stopping"];
}
