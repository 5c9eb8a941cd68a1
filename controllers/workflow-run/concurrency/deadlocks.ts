/**
 * Finds members of concurrency groups that wait for each other. The slots of `parallelism` and `max-parallel` are never
 * part of such a cycle, because a job gets them before it joins its group.
 */
import { isTrial } from "#api/workflows/trials.ts";
import { lowestLimit, trialsLast } from "#machines/concurrency/group.ts";
import { byAge, idOf, type Member } from "./members.ts";

export interface Waiter extends Member {
  /** The groups of the enclosing jobs and runs, which stay held until this member has finished. */
  readonly blocks: readonly string[];
}

export interface DeadlockDeps {
  /** Returns the members of a group, oldest first. */
  membersIn(group: string): readonly Member[];
  /** Returns the member that encloses a waiter, unless that member was deleted. */
  holderOf(waiter: Waiter, members: readonly Member[]): Member | undefined;
  /** False if a cancellation that is already under way can end the wait. */
  keepsWaiting(waiter: Waiter): boolean;
}

/**
 * Returns the cycles. Each cycle starts with its newest member, and each member waits for a group that the next member
 * blocks. The statechart cancels the newest member, so that member is not part of any other cycle.
 */
export function findDeadlocks(waiters: readonly Waiter[], deps: DeadlockDeps): Waiter[][] {
  const cycles: Waiter[][] = [];
  const blocked = new Set(waiters.flatMap(({ blocks }) => blocks));
  /** The older waiters that are not cancelled. */
  const older: Waiter[] = [];
  for (const waiter of waiters.filter(({ group }) => blocked.has(group)).sort(byCancelOrder)) {
    // The exact check is expensive, and there is rarely a cycle.
    const stuck = cycleOf(waiter, older) ? stuckAmong([...older, waiter].filter(deps.keepsWaiting), deps) : [];
    const cycle = stuck.includes(waiter) ? cycleOf(waiter, stuck) : undefined;
    if (cycle === undefined) older.push(waiter);
    else cycles.push(cycle);
  }

  return cycles;
}

/** Returns a cycle that contains a member, beginning with that member. */
export function cycleFrom(own: Member, cycles: readonly Waiter[][]): Waiter[] | undefined {
  for (const cycle of cycles) {
    const index = cycle.findIndex((member) => idOf(member) === idOf(own));
    if (index >= 0) return [...cycle.slice(index), ...cycle.slice(0, index)];
  }

  return undefined;
}

const byCancelOrder = (a: Member, b: Member) =>
  trialsLast({ isTrial: isTrial(a.run) }, { isTrial: isTrial(b.run) }) || byAge(a, b);

function cycleOf(start: Waiter, waiters: readonly Waiter[]): Waiter[] | undefined {
  const visited = new Set<string>();
  function pathFrom(from: Waiter): Waiter[] | undefined {
    if (start.blocks.includes(from.group)) return [from];

    visited.add(from.group);
    for (const next of waiters) {
      const path = next.blocks.includes(from.group) && !visited.has(next.group) ? pathFrom(next) : undefined;
      if (path !== undefined) return [from, ...path];
    }

    return undefined;
  }

  return pathFrom(start);
}

/**
 * Returns the waiters that never get a slot. In a group with a limit, a holder outside the cycle can still free a slot.
 */
function stuckAmong(waiters: readonly Waiter[], deps: DeadlockDeps): readonly Waiter[] {
  const stuck = [...Map.groupBy(waiters, ({ group }) => group)].flatMap(([group, line]) => {
    const members = deps.membersIn(group);
    const blockers = waiters.filter(({ blocks }) => blocks.includes(group));
    const holders = new Set(blockers.map((blocker) => deps.holderOf(blocker, members)));
    // The work of a deleted member blocks the whole group.
    if (holders.has(undefined)) return line;

    const held = members.filter((member) => holders.has(member));
    const first = members.find(
      (candidate) => candidate.phase === "Pending" && held.length >= lowestLimit([...held, candidate]),
    );
    return first === undefined ? [] : line.filter((waiter) => byAge(waiter, first) >= 0);
  });
  return stuck.length === waiters.length ? waiters : stuckAmong(stuck, deps);
}
