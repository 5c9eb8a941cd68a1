/** Finds work that can still be executing after its run or job has left a concurrency group, usually because of a deletion. */

import type { KubeObject } from "#api/meta.ts";
import { isTerminal } from "#api/runs.ts";
import { executionGroups, type Informers } from "#controllers/informers.ts";
import type { Informer } from "#kube/informer.ts";
import type { PassTime } from "#kube/pass-time.ts";
import type { Clock } from "#kube/ports.ts";
import { parseTime } from "#util/time.ts";
import { familyOf } from "../run/family.ts";
import { groupKeyOf, type Member } from "./members.ts";

/** A deleted Run cannot report that its program has exited. The agent kills the program 2 seconds after it sees the deletion. */
const exitMs = 10_000;

/**
 * Returns a function that names what the next member of a group must wait for. Call it only while no member holds the group.
 *
 * @param onEnd called with the key of a group in which an object has stopped executing
 */
export function watchLeftovers(
  informers: Informers,
  clock: Clock,
  onEnd: (key: string) => void,
): (next: Member, time: PassTime) => string | undefined {
  const { runs, batches, workflowRuns, workspaces } = informers;
  const { parentOf } = familyOf(informers);
  const startedAt = clock.now();
  /** When an unfinished Run was last deleted, by the key of its group. */
  const deletedAt = new Map<string, number>();

  function watch<T extends KubeObject>(informer: Informer<T>, keysOf: (object: T) => string[]): void {
    informer.onChange((old, next) => {
      if (old !== undefined && (next === undefined || keysOf(next).length === 0)) keysOf(old).forEach(onEnd);
    });
  }

  runs.onChange((old, next) => {
    const isDeleted = next === undefined || next.metadata.deletionTimestamp !== undefined;
    if (old === undefined || !isDeleted || isTerminal(next?.status?.phase)) return;
    for (const [key, time] of deletedAt) if (time + exitMs <= clock.now()) deletedAt.delete(key);
    for (const key of executionGroups.run(old)) deletedAt.set(key, clock.now());
  });
  watch(runs, executionGroups.run);
  watch(batches, executionGroups.batch);
  watch(workflowRuns, executionGroups.workflowRun);
  watch(workspaces, executionGroups.workspace);

  return (next, { hasPassed }) => {
    const key = groupKeyOf(next);
    const leftovers = {
      WorkflowRun: workflowRuns.byIndex("executesIn", key),
      Batch: batches.byIndex("executesIn", key),
      Run: runs.byIndex("executesIn", key),
      // An agent releases a deleted workspace only after all of its programs have exited.
      PersistentWorkspace: workspaces
        .byIndex("executesIn", key)
        .filter((one) => one.metadata.deletionTimestamp !== undefined || parentOf(one) === undefined),
    };
    for (const [kind, objects] of Object.entries(leftovers)) {
      const [name] = objects.map(({ metadata }) => metadata.name).sort();
      if (name !== undefined) return `${kind} ${name}`;
    }
    // This process does not know which Runs were deleted just before it started.
    const deletion = deletedAt.get(key) ?? ((parseTime(next.joinTime) ?? 0) < startedAt ? startedAt : undefined);
    return deletion === undefined || hasPassed(deletion + exitMs) ? undefined : "the programs";
  };
}
