import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { type AppliedAction, maxAppliedActions, type WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createResultWriter, isTarget, resultsWithoutTarget, stamp } from "#controllers/workflow-action/index.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Inbox } from "../run/context.ts";
import { inOrder } from "./apply.ts";

/** The part of the workflow controller that handles WorkflowAction objects. */
export interface ActionInbox {
  /** Whether there is anything to do, according to the caches. */
  isBusy(run: WorkflowRun): boolean;
  /** Returns the UIDs of the actions that are waiting for a reconcile, according to the caches. */
  waiting(run: WorkflowRun): readonly string[];
  read(run: WorkflowRun): Promise<Inbox>;
  /**
   * Writes the results of actions whose effects, if any, are already stored. The actor is recorded on the run first.
   *
   * @param inbox the actions that this reconcile read from the API server; each result is written with the version that
   * was read
   */
  reportResults(run: WorkflowRun, results: readonly AppliedAction[], inbox: Inbox): Promise<void>;
  /** Whether the status still has records of actions whose results have been written. */
  hasReportedResults(run: WorkflowRun): boolean;
  /** Notes that a status write may apply these actions, even after its sender has stopped waiting for the response. */
  expectLateWrite(actions: readonly WorkflowAction[]): void;
  /** Forgets what this process knows about a run. */
  forget(runUid: string): void;
}

const isPending = ({ status }: WorkflowAction): boolean => (status?.phase ?? "Pending") === "Pending";

export function createActionInbox(deps: ControllerDeps, informers: Informers): ActionInbox {
  const runs = deps.client.of(workflowRuns);
  const resultWriter = createResultWriter(deps, informers);
  const decided = resultsWithoutTarget(informers);
  /** For each run UID, the UIDs of the actions that a live read showed to be processed or deleted. */
  const reported = new Map<string, Set<string>>();
  const reportedFor = (run: WorkflowRun) => reported.get(run.metadata.uid) ?? new Set<string>();
  /** The UIDs of the actions that a late status write may still apply. */
  const inDoubt = new Set<string>();
  /** For each run UID, an unrecorded result whose write failed. The write may still arrive, so the result must not change. */
  const unconfirmed = new Map<string, AppliedAction>();

  informers.workflowActions.onChange((old, next) => {
    const isSame = next !== undefined && next.metadata.uid === old?.metadata.uid;
    if (old !== undefined && !(isSame && isPending(next))) inDoubt.delete(old.metadata.uid);
  });

  /** Returns the actions that are pending in the cache and have no result yet. */
  function cached(run: WorkflowRun): WorkflowAction[] {
    const recorded = new Set(run.status?.appliedActions?.map(({ uid }) => uid));
    const isOpen = (action: WorkflowAction) =>
      isPending(action) &&
      action.metadata.deletionTimestamp === undefined &&
      !recorded.has(action.metadata.uid) &&
      unconfirmed.get(run.metadata.uid)?.uid !== action.metadata.uid &&
      !decided.has(action.metadata.uid) &&
      isTarget(action, run);
    return informers.workflowActions.byIndex("target", keyOf(run)).filter(isOpen);
  }

  async function actor(run: WorkflowRun, acted: WorkflowAction): Promise<void> {
    const patch = stamp(run, acted);
    if (patch === undefined) return;
    const written = await ignoreNotFound(runs.patch(run.metadata, patch));
    if (written !== undefined) informers.workflowRuns.noteWrite(written);
  }

  async function repeatUnconfirmed({ metadata }: WorkflowRun): Promise<void> {
    const result = unconfirmed.get(metadata.uid);
    if (result === undefined) return;

    const live = await resultWriter.find(result, metadata.namespace);
    if (live !== undefined) await resultWriter.writeResult(live, result);
    unconfirmed.delete(metadata.uid);
  }

  return {
    isBusy: (run) =>
      (run.status?.appliedActions?.length ?? 0) > 0 || unconfirmed.has(run.metadata.uid) || cached(run).length > 0,
    waiting: (run) => cached(run).map(({ metadata }) => metadata.uid),
    async read(run) {
      const recorded = run.status?.appliedActions ?? [];
      const reportedUids = reportedFor(run);
      for (const uid of reportedUids) if (!recorded.some((each) => each.uid === uid)) reportedUids.delete(uid);
      const freeSlots = maxAppliedActions - recorded.filter(({ uid }) => !reportedUids.has(uid)).length;
      const { namespace } = run.metadata;
      const pending: WorkflowAction[] = [];
      for (const { metadata } of inOrder(cached(run)).slice(0, freeSlots)) {
        // Applying an action is irreversible, so do not trust the cache that it is still pending.
        const live = await resultWriter.find({ uid: metadata.uid, name: metadata.name }, namespace);
        if (live !== undefined && isPending(live)) pending.push(live);
      }
      return {
        pending,
        reported: recorded.map(({ uid }) => uid).filter((uid) => reportedUids.has(uid)),
        needsRecords: pending.some(({ metadata }) => inDoubt.has(metadata.uid)),
      };
    },
    async reportResults(run, results, { pending }) {
      await repeatUnconfirmed(run);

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
      if (acted !== undefined) await actor(run, acted.live);
      for (const { result, live } of open) {
        const isRecorded = run.status?.appliedActions?.some(({ uid }) => uid === result.uid) ?? false;
        if (!isRecorded) unconfirmed.set(run.metadata.uid, result);
        await resultWriter.writeResult(live, result);
        unconfirmed.delete(run.metadata.uid);
        reportedUids.add(result.uid);
      }
    },
    hasReportedResults: (run) => run.status?.appliedActions?.some(({ uid }) => reportedFor(run).has(uid)) ?? false,
    expectLateWrite(actions) {
      for (const { metadata } of actions.filter(isPending)) inDoubt.add(metadata.uid);
    },
    forget: (runUid) => {
      unconfirmed.delete(runUid);
      reported.delete(runUid);
    },
  };
}
