/**
 * Finds members of concurrency groups that wait for each other. Slots are never part of such a cycle, because a job gets its slot
 * before it joins its group.
 */
import { byAge, idOf, type Member } from "./members.ts";

export interface Waiter extends Member {
  /** The groups of the enclosing jobs and runs, which stay held until this member has finished. */
  readonly blocks: readonly string[];
}

/**
 * Returns each cycle by the ID of its newest member, which is the member to cancel. The cycle starts with that member. Each member
 * waits for a group that the next member blocks.
 *
 * @param keepsWaiting false if a cancellation that is already under way can end the wait
 */
export function findDeadlocks(
  waiters: readonly Waiter[],
  keepsWaiting: (waiter: Waiter) => boolean,
): Map<string, Waiter[]> {
  const cycles = new Map<string, Waiter[]>();
  /** The older waiters that are not cancelled, by each group that they block. */
  const blockers = new Map<string, Waiter[]>();

  function pathTo(groups: readonly string[], from: Waiter, visited: Set<string>): Waiter[] | undefined {
    if (groups.includes(from.group)) return [from];
    visited.add(from.group);
    for (const next of blockers.get(from.group) ?? []) {
      const path = visited.has(next.group) || !keepsWaiting(next) ? undefined : pathTo(groups, next, visited);
      if (path !== undefined) return [from, ...path];
    }
    return undefined;
  }

  for (const waiter of waiters.toSorted(byAge)) {
    const cycle = pathTo(waiter.blocks, waiter, new Set());
    if (cycle === undefined)
      for (const group of waiter.blocks) blockers.set(group, [...(blockers.get(group) ?? []), waiter]);
    else if (keepsWaiting(waiter)) cycles.set(idOf(waiter), cycle);
  }
  return cycles;
}
