/** Determines whose turn it is in each concurrency group, across WorkflowRuns. */

import { inheritedGroups } from "#api/concurrency-groups.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { groupsOf, type Informers } from "#controllers/informers.ts";
import type { PassTime } from "#kube/pass-time.ts";
import type { Clock } from "#kube/ports.ts";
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
import { type GroupSeen, groupFacts, groupObservers } from "./observe-group.ts";

/** The events that are due for a run's stored group memberships, by job. The key `undefined` is the run itself. */
export type Turns = ReadonlyMap<string | undefined, ConcurrencyEvent | undefined>;

/** Returns a group as one member sees it. `members` is sorted by age. */
export function groupSeenBy(
  own: Member,
  members: readonly Member[],
  first: Member | undefined,
  enclosingGroups: readonly string[],
): GroupSeen {
  const others = members.filter((one) => idOf(one) !== idOf(own));
  return {
    older: others.filter((one) => byAge(one, own) < 0),
    newer: others.filter((one) => byAge(own, one) < 0),
    first: others.find((one) => one === first),
    enclosingGroups,
  };
}

/** @param wake called with each run for which an event may have become due */
export function createGroups(
  informers: Informers,
  clock: Clock,
  wake: (run: WorkflowRun) => void,
): (run: WorkflowRun, time: PassTime) => Turns {
  const cache = informers.workflowRuns;
  const family = familyOf(informers);
  /** The member that was allowed to proceed, by group. Passes over other runs continue while that is being written. */
  const promised = new Map<string, string>();
  const leftoverBefore = watchLeftovers(informers, clock, (key) => {
    const first = firstOf(key, membersIn(key));
    if (first?.phase === "Pending") wake(first.run);
  });

  cache.onChange((old, next) => {
    const run = next ?? old;
    if (run === undefined || jsonEqual(relevantFields(old), relevantFields(next))) return;
    for (const key of new Set([old, next].flatMap((one) => (one === undefined ? [] : groupsOf(one))))) {
      const members = membersIn(key);
      if (members.length === 0) promised.delete(key);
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
      .filter((one) => groupKeyOf(one) === key && !isDeadlocked(one, enclosingGroups(one)))
      .sort(byAge);
  }

  function firstOf(key: string, members: readonly Member[]): Member | undefined {
    return (
      members.find(({ phase }) => phase !== "Pending") ??
      members.find((one) => idOf(one) === promised.get(key)) ??
      members[0]
    );
  }

  /** Whether a member of the group is about to be replaced. */
  function isChanging(key: string): boolean {
    const members = membersIn(key);
    const first = firstOf(key, members);
    return members.some(
      (one) => one.phase !== "Cancelling" && isReplaced(groupFacts(groupSeenBy(one, members, first, []))),
    );
  }

  /** Returns the deadlocks in the run's namespace. */
  function deadlocksAround(run: WorkflowRun): Map<string, Waiter[]> {
    const waiters = cache
      .byIndex("waitsForGroup", run.metadata.namespace ?? "")
      .flatMap(membersOf)
      .map((one) => ({ ...one, blocks: enclosingGroups(one) }))
      .filter((one) => one.phase === "Pending" && one.blocks.length > 0 && !isDeadlocked(one, one.blocks));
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
    return membersIn(groupKeyOf({ run, group: name })).find((one) => one.run.status?.trigger !== undefined);
  }

  function turnOf(own: Member, cycle: Waiter[] | undefined, time: PassTime): ConcurrencyEvent | undefined {
    const key = groupKeyOf(own);
    const members = membersIn(key);
    const first = firstOf(key, members);
    if (first !== undefined) promised.set(key, idOf(first));
    const { run: _, ...membership } = own;
    const enclosing = enclosingGroups(own);
    // An empty group means that the cache no longer has this member, so its turn could not be reserved.
    if (first === undefined && !isDeadlocked(own, enclosing)) return undefined;
    const inGroup = groupSeenBy(own, members, first, enclosing);
    const seen = { ...inGroup, first: inGroup.first ?? legacyMemberBefore(own, enclosing) };
    const leftover = own.phase === "Pending" && seen.first === undefined ? leftoverBefore(own, time) : undefined;
    return nextEvent(concurrencyMachine, restoreConcurrency(membership), groupObservers, { ...seen, leftover, cycle });
  }

  return (run, time) => {
    const members = membersOf(run);
    const cycles = members.some(({ phase }) => phase === "Pending") ? deadlocksAround(run) : undefined;
    return new Map(members.map((own) => [own.job, turnOf(own, cycles?.get(idOf(own)), time)]));
  };
}

/** Returns the parts of a run that affect the turns of other runs. */
function relevantFields(run: WorkflowRun | undefined): unknown {
  const members = run === undefined ? [] : membersOf(run);
  return [members.map((one) => [idOf(one), one.phase]), run?.status?.phase === "Stopping"];
}
