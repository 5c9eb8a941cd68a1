/** Finds work that can still be executing after its run or job has left a concurrency group, usually because of a deletion. */

import type { KubeObject } from "#api/meta.ts";
import { isTerminal } from "#api/runs.ts";
import { executionGroups, type Informers } from "#controllers/informers.ts";
import type { Informer } from "#kube/informer.ts";
import type { Clock } from "#kube/ports.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { exitMs, type PreviousWork } from "#machines/concurrency/group.ts";
import { parseTime } from "#util/time.ts";
import { familyOf } from "../run/family.ts";
import { groupKeyOf, type Member, memberAbove } from "./members.ts";

/**
 * Returns a function that reports the work in a group to its next member, except for the work of the group's `holders`.
 *
 * @param onEnd called with the key of a group in which an object has stopped executing
 */
export function watchLeftovers(
  informers: Informers,
  clock: Clock,
  onEnd: (key: string) => void,
): (next: Member, holders: readonly Member[], time: ReconcileTime) => PreviousWork {
  const { runs, batches, workflowRuns, workspaces } = informers;
  const family = familyOf(informers);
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

  function batchOf({ metadata }: KubeObject): KubeObject | undefined {
    const owner = metadata.ownerReferences?.find(({ controller }) => controller);
    const batch = owner && batches.get(`${metadata.namespace}/${owner.name}`);
    return batch?.metadata.uid === owner?.uid ? batch : undefined;
  }

  return (next, holders, { now, hasPassed }) => {
    const isLeftover = (object: KubeObject) => memberAbove(batchOf(object) ?? object, holders, family) === undefined;
    const key = groupKeyOf(next);
    // This process does not know which Runs were deleted just before it started.
    const deletion = deletedAt.get(key) ?? ((parseTime(next.joinTime) ?? 0) < startedAt ? startedAt : undefined);
    if (deletion !== undefined) hasPassed(deletion + exitMs); // sets the timer
    return {
      unfinished: Object.entries({ WorkflowRun: workflowRuns, Batch: batches, Run: runs }).flatMap(([kind, cache]) =>
        cache
          .byIndex("executesIn", key)
          .filter(isLeftover)
          .map(({ metadata }) => `${kind} ${metadata.name}`)
          .sort(),
      ),
      workspaces: workspaces
        .byIndex("executesIn", key)
        .filter(isLeftover)
        .map((workspace) => ({
          name: `PersistentWorkspace ${workspace.metadata.name}`,
          isDeleted: workspace.metadata.deletionTimestamp !== undefined,
          hasOwner: family.parentOf(workspace) !== undefined,
        }))
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
      ...(deletion !== undefined && { sinceRunDeletedMs: now - deletion }),
    };
  };
}
