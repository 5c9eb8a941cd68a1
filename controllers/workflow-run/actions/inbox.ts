import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { type AppliedAction, maxAppliedActions, type WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createResultWriter, isTarget, stamp } from "#controllers/workflow-action/index.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { inOrder } from "#workflows/actions/apply.ts";
import type { Inbox } from "../run/context.ts";

/** The part of the workflow controller that handles WorkflowAction objects. */
export interface ActionInbox {
  /** Whether there is anything to do, according to the caches. */
  isBusy(run: WorkflowRun): boolean;
  /** Returns the UIDs of the actions that are waiting for a reconcile, according to the caches. */
  waiting(run: WorkflowRun): readonly string[];
  read(run: WorkflowRun): Promise<Inbox>;
  /**
   * Copies the results that the run has recorded to their actions. The actor is recorded on the run first.
   *
   * @param inbox the actions that this reconcile read from the API server; each result is written with the version that
   * was read
   */
  reportResults(run: WorkflowRun, results: readonly AppliedAction[], inbox: Inbox): Promise<void>;
  /** Whether the status still has records of actions whose results have been written. */
  hasReportedResults(run: WorkflowRun): boolean;
  /** Forgets what this process knows about a run. */
  forget(runUid: string): void;
}

const isPending = ({ status }: WorkflowAction): boolean => (status?.phase ?? "Pending") === "Pending";

export function createActionInbox(deps: ControllerDeps, informers: Informers): ActionInbox {
  const runs = deps.client.of(workflowRuns);
  const resultWriter = createResultWriter(deps, informers);
  /** For each run UID, the UIDs of the actions that a live read showed to be processed or deleted. */
  const reported = new Map<string, Set<string>>();
  const reportedFor = (run: WorkflowRun) => reported.get(run.metadata.uid) ?? new Set<string>();

  /** Returns the actions that are pending in the cache and have no result yet. */
  function cached(run: WorkflowRun): WorkflowAction[] {
    const recorded = new Set(run.status?.appliedActions?.map(({ uid }) => uid));
    const isOpen = (action: WorkflowAction) =>
      isPending(action) &&
      action.metadata.deletionTimestamp === undefined &&
      !recorded.has(action.metadata.uid) &&
      isTarget(action, run);
    return informers.workflowActions.byIndex("target", keyOf(run)).filter(isOpen);
  }

  async function recordActor(run: WorkflowRun, acted: WorkflowAction): Promise<void> {
    const patch = stamp(run, acted);
    if (patch === undefined) return;

    const written = await ignoreNotFound(runs.patch(run.metadata, patch));
    if (written !== undefined) informers.workflowRuns.noteWrite(written);
  }

  /** A name can have belonged to another run or to none, so a rejection for that reason may still be on its way. */
  async function bind(live: WorkflowAction, { metadata: { uid } }: WorkflowRun): Promise<WorkflowAction | undefined> {
    if (live.spec.workflowRef.uid) return live;
    return resultWriter.send(live, { type: "TARGET_FOUND", uid, now: deps.clock.now() });
  }

  return {
    isBusy: (run) => (run.status?.appliedActions?.length ?? 0) > 0 || cached(run).length > 0,
    waiting: (run) => cached(run).map(({ metadata }) => metadata.uid),
    async read(run) {
      const recorded = run.status?.appliedActions ?? [];
      const reportedUids = reportedFor(run);
      for (const uid of reportedUids) if (!recorded.some((each) => each.uid === uid)) reportedUids.delete(uid);
      const freeSlots = maxAppliedActions - recorded.filter(({ uid }) => !reportedUids.has(uid)).length;

      const pending: WorkflowAction[] = [];
      const inbox = { pending, reported: recorded.map(({ uid }) => uid).filter((uid) => reportedUids.has(uid)) };
      for (const { metadata } of inOrder(cached(run)).slice(0, freeSlots)) {
        // Applying an action is irreversible, so do not trust the cache that it is still pending.
        const live = await resultWriter.find(metadata, metadata.namespace);
        if (live === undefined || !isPending(live) || !isTarget(live, run)) continue;

        try {
          const bound = await bind(live, run);
          if (bound !== undefined) pending.push(bound);
        } catch (error) {
          return { ...inbox, error };
        }
      }

      return inbox;
    },
    async reportResults(run, results, { pending }) {
      const reportedUids = reportedFor(run);
      const pendingByUid = new Map(pending.map((action) => [action.metadata.uid, action]));
      const open: { readonly result: AppliedAction; readonly live: WorkflowAction }[] = [];
      for (const result of results) {
        if (reportedUids.has(result.uid)) continue;

        const live = pendingByUid.get(result.uid) ?? (await resultWriter.find(result, run.metadata.namespace));
        if (live !== undefined && isPending(live)) open.push({ result, live });
        else reportedUids.add(result.uid);
      }

      reported.set(run.metadata.uid, reportedUids);

      const acted = open.findLast(({ result }) => result.outcome === "Succeeded");
      if (acted !== undefined) await recordActor(run, acted.live);

      for (const { result, live } of open) {
        await resultWriter.writeResult(live, result);
        reportedUids.add(result.uid);
      }
    },
    hasReportedResults: (run) => run.status?.appliedActions?.some(({ uid }) => reportedFor(run).has(uid)) ?? false,
    forget: (runUid) => void reported.delete(runUid),
  };
}
