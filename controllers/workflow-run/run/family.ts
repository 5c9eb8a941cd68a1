import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, objectKey } from "#api/meta.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Informers } from "#controllers/informers.ts";
import { calledRunName, isNeededBy, jobIn, ownerOf } from "#workflows/runs/calls.ts";
import { maxLevels } from "#workflows/templates/uses.ts";

/**
 * The ancestors and descendants of a run. A job that calls a Workflow is a separate WorkflowRun. The state of an
 * ancestor is not copied to its descendants. Each run looks it up in its own reconcile, so a crash between two writes
 * loses nothing, and resuming an ancestor does not undo a Suspend of a descendant. Hand-written owner references can
 * form a cycle.
 */
export interface Family {
  /**
   * Returns the run that this run is a job of. Also returns undefined if that run was deleted and garbage collection is
   * pending.
   */
  parentOf(run: KubeObject): WorkflowRun | undefined;
  /** Returns the highest ancestor that exists, or the run itself. */
  rootOf(run: WorkflowRun): WorkflowRun;
  /**
   * Returns the nearest ancestor that is suspended or whose end is still propagating. Nothing starts below that
   * ancestor. An ancestor that is ending overrides the ancestors above it.
   */
  holderOf(run: WorkflowRun): WorkflowRun | undefined;
  /**
   * Returns a run's unfinished descendants. They end when their job must end, and start nothing while an ancestor is
   * suspended.
   */
  below(run: WorkflowRun): Iterable<WorkflowRun>;
  /** The other runs that belong to the current attempt of the same top-level run. */
  relativesOf(run: WorkflowRun): WorkflowRun[];
  /** The runs that a run has called, at any depth, except those that a later attempt has replaced. */
  calledBy(run: WorkflowRun): WorkflowRun[];
}

/** @returns the relationships between WorkflowRuns, according to the caches */
export function createFamily({ workflowRuns: cache }: Pick<Informers, "workflowRuns">): Family {
  return {
    parentOf,
    rootOf,
    holderOf: (run) => holderOf(run, 1),
    below: (run) => below(run, 1),
    relativesOf,
    calledBy: (run) => withCalled(run, 1).slice(1),
  };

  function rootOf(run: WorkflowRun): WorkflowRun {
    let root = run;
    for (let level = 1; level < maxLevels; level++) root = parentOf(root) ?? root;
    return root;
  }

  function relativesOf(run: WorkflowRun): WorkflowRun[] {
    return withCalled(rootOf(run), 1).filter(({ metadata }) => metadata.uid !== run.metadata.uid);
  }

  function withCalled(run: WorkflowRun, level: number): WorkflowRun[] {
    const children = level >= maxLevels ? [] : cache.byIndex("owner", run.metadata.uid);
    const current = children.filter((child) => calledRunName(jobIn(run, child)) === child.metadata.name);
    return [run, ...current.flatMap((child) => withCalled(child, level + 1))];
  }

  function parentOf(run: KubeObject): WorkflowRun | undefined {
    const owner = ownerOf(run);
    const found = owner && cache.get(objectKey(run.metadata.namespace, owner.name));
    return found?.metadata.uid === owner?.uid ? found : undefined;
  }

  function holderOf(run: WorkflowRun, level: number): WorkflowRun | undefined {
    const parent = level >= maxLevels ? undefined : parentOf(run);
    // An end propagates one level at a time. Until the intermediate run has followed, its descendants stay as they are.
    // So does a run whose suspension the end has overridden. It would otherwise skip its cleanup before it sees the end.
    const isEnding = parent !== undefined && !isNeededBy(parent, run) && !hasEnded(run.status?.phase);
    if (isEnding && (level > 1 || wasSuspended(parent, level + 1))) return parent;
    if (parent === undefined || parent.status?.phase === "Stopping") return undefined;
    return parent.status?.phase === "Suspended" ? parent : holderOf(parent, level + 1);
  }

  function wasSuspended(run: WorkflowRun | undefined, level: number): boolean {
    if (run === undefined || level > maxLevels) return false;
    return run.status?.suspended === true || wasSuspended(parentOf(run), level + 1);
  }

  function* below(run: WorkflowRun, level: number): Iterable<WorkflowRun> {
    if (level >= maxLevels) return;

    for (const child of cache.byIndex("owner", run.metadata.uid)) {
      if (hasEnded(child.status?.phase)) continue;

      yield child;
      yield* below(child, level + 1);
    }
  }
}
