/** Observes the members of each concurrency group, across WorkflowRuns. */

import { inheritedGroups } from "#api/concurrency-groups.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { groupsOf, type Informers } from "#controllers/informers.ts";
import type { Clock } from "#kube/ports.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { firstOf } from "#machines/concurrency/group.ts";
import {
  type ConcurrencyEvent,
  concurrencyMachine,
  isDeadlocked,
  isReplaced,
  restoreConcurrency,
} from "#machines/concurrency/machine.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { jsonEqual } from "#util/json.ts";
import { maxLevels } from "#workflows/uses.ts";
import { familyOf, isNeededBy } from "../run/family.ts";
import { findDeadlocks, type Waiter } from "./deadlocks.ts";
import { legacyGroupName } from "./group-name.ts";
import { watchLeftovers } from "./leftovers.ts";
import { byAge, groupKeyOf, groupsAround, idOf, type Member, membersOf } from "./members.ts";
import { groupFacts, groupObservers, type ObservedGroup } from "./observe-group.ts";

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
  const family = familyOf(informers);
  /** The member that was allowed to proceed, by group. Other runs are reconciled while that is being written. */
  const reserved = new Map<string, string>();
  const workBefore = watchLeftovers(informers, clock, (key) => {
    const first = firstOf(membersIn(key));
    if (first?.phase === "Pending") wake(first.run);
  });

  cache.onChange((old, next) => {
    const run = next ?? old;
    if (run === undefined || jsonEqual(relevantFields(old), relevantFields(next))) return;
    for (const key of new Set([old, next].flatMap((member) => (member === undefined ? [] : groupsOf(member))))) {
      const members = membersIn(key);
      if (members.length === 0) reserved.delete(key);
      for (const member of members) wake(member.run);
    }
    const legacy = new Set(old?.status?.trigger && membersOf(old).map(({ group }): string | undefined => group));
    for (const waiter of legacy.size === 0 ? [] : cache.byIndex("waitsForGroup", run.metadata.namespace ?? ""))
      if (membersOf(waiter).some(({ group }) => legacy.has(legacyGroupName(group)))) wake(waiter);
    // The member to cancel can be in another group than the member that has closed the cycle.
    for (const [newest] of deadlocksAround(run).values()) if (newest !== undefined) wake(newest.run);
  });

  /** Yields each call above a run as the caller and the called run, from the inside out. */
  function* callsAbove(run: WorkflowRun): Generator<[WorkflowRun, WorkflowRun]> {
    for (let [level, called] = [1, run]; level < maxLevels; level++) {
      const caller = family.parentOf(called);
      if (caller === undefined) return;
      yield [caller, called];
      called = caller;
    }
  }

  function enclosingGroups({ run, job }: Member): string[] {
    // A run that an earlier version created has no annotation with the groups of its callers.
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
      .map((member) => ({ ...member, isReserved: idOf(member) === reserved.get(key) }))
      .sort(byAge);
  }

  /** Whether a member of the group is about to be replaced. */
  function isChanging(key: string): boolean {
    const members = membersIn(key);
    return members.some(
      (member) =>
        member.phase !== "Cancelling" && isReplaced(groupFacts({ own: member, members, enclosingGroups: [] })),
    );
  }

  /** Returns the deadlocks in the run's namespace. */
  function deadlocksAround(run: WorkflowRun): Map<string, Waiter[]> {
    const waiters = cache
      .byIndex("waitsForGroup", run.metadata.namespace ?? "")
      .flatMap(membersOf)
      .map((member) => ({ ...member, blocks: enclosingGroups(member) }))
      .filter(
        (member) => member.phase === "Pending" && member.blocks.length > 0 && !isDeadlocked(member, member.blocks),
      );
    // The check is expensive, and there is rarely a cycle.
    const cycles = findDeadlocks(waiters, () => true);
    return cycles.size === 0 ? cycles : findDeadlocks(waiters, keepsWaiting);
  }

  /** After a stop has reached a run, only its cleanup jobs still wait. */
  function keepsWaiting({ run, group, blocks }: Waiter): boolean {
    return (
      callsAbove(run).every(([caller, called]) => isNeededBy(caller, called) || called.status?.phase === "Stopping") &&
      ![group, ...blocks].some((name) => isChanging(groupKeyOf({ run, group: name })))
    );
  }

  /** After an upgrade, a repository's group waits for the GitHub runs that joined it under its earlier name. */
  function legacyMemberBefore({ run, group, phase }: Member, enclosing: readonly string[]): Member | undefined {
    const name = legacyGroupName(group);
    if (phase !== "Pending" || name === undefined || enclosing.includes(name)) return undefined;
    return membersIn(groupKeyOf({ run, group: name })).find((member) => member.run.status?.trigger !== undefined);
  }

  function observeGroup(own: Member, cycle: Waiter[] | undefined, time: ReconcileTime): ObservedGroup | undefined {
    const key = groupKeyOf(own);
    const members = membersIn(key);
    const first = firstOf(members);
    if (first !== undefined) reserved.set(key, idOf(first));
    const enclosing = enclosingGroups(own);
    // An empty group means that the cache no longer has this member, so the group could not be reserved for it.
    if (first === undefined && !isDeadlocked(own, enclosing)) return undefined;
    // While a member is in progress, the work in the group belongs to that member.
    const isNext = own.phase === "Pending" && first !== undefined && idOf(first) === idOf(own);
    const legacyMember = legacyMemberBefore(own, enclosing);
    return {
      own,
      members,
      enclosingGroups: enclosing,
      legacyMember,
      cycle,
      ...(isNext && { previousWork: workBefore(own, time) }),
    };
  }

  return (run, time) => {
    const members = membersOf(run);
    const cycles = members.some(({ phase }) => phase === "Pending") ? deadlocksAround(run) : undefined;
    return members.flatMap((own) => observeGroup(own, cycles?.get(idOf(own)), time) ?? []);
  };
}

/** Returns the parts of a run that affect the other members of its groups. */
function relevantFields(run: WorkflowRun | undefined): unknown {
  const members = run === undefined ? [] : membersOf(run);
  return [members.map((member) => [idOf(member), member.phase]), run?.status?.phase === "Stopping"];
}
