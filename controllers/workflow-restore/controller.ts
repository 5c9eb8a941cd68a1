import { reopensRun, type WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ArchiveRecord } from "#archive/port.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { readContinuation } from "#controllers/read-continuation.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { recordEvent } from "#controllers/status-events.ts";
import { createResultWriter, needsArchive, resultsWithoutTarget } from "#controllers/workflow-action/index.ts";
import { createGraphs } from "#controllers/workflow-run/run/graphs.ts";
import { namespaces } from "#kube/builtin.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { after, done, type Outcome, retry } from "#kube/outcome.ts";
import { StatusError } from "#kube/transport.ts";
import { inOrder } from "#workflows/actions/apply.ts";
import { readChangedTemplates } from "#workflows/actions/changed-templates.ts";
import { type ActionResult, findRejection } from "#workflows/actions/rejection.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { isPlaceholder } from "#workflows/runs/restored-run.ts";
import { archiveObservers, rejectionObservers } from "./observe-archive.ts";
import { completePlaceholder, isCopyOf, placeholderOf } from "./recreate.ts";
import { retryArchived } from "./retry-archived.ts";

/** Limits how long a Retry keeps waiting after the archive has recovered. */
const maxDelayMs = 30_000;

const requeue = after(0, "another Retry or a placeholder may remain");

/** Whether the action has recorded this run as its result. */
const hasClaimed = ({ status }: WorkflowAction, run: WorkflowRun | undefined): boolean =>
  run !== undefined && status?.resultingWorkflow?.uid === run.metadata.uid;

/**
 * Retries archived runs. The key is the run's name, so simultaneous Retries are handled in order. This controller has
 * separate workers, so that a slow database does not delay other workflows or actions.
 *
 * A Retry is decided in memory, and then takes three steps. A crash after any step is repaired by the next pass.
 * 1. Create a placeholder, which the workflow-run controller ignores.
 * 2. Record its UID in `status.resultingWorkflow`. From then on, the action can never create another run.
 * 3. Write the status of the new attempt. The workflow-run controller takes over, and reports the action's result.
 */
export function createWorkflowRestore(deps: ControllerDeps, informers: Informers): Controller {
  const { client, clock, archive, recorder } = deps;
  const api = client.of(workflowRuns);
  const resultWriter = createResultWriter(deps, informers);
  const decided = resultsWithoutTarget(informers);
  const graphs = createGraphs(deps, informers);
  const controller = createController({ name: "workflow-restore", reconcile, workers: 2, maxDelayMs, ...deps });
  informers.workflowActions.onChange((old, next) => {
    const action = next ?? old;
    if (action && reopensRun(action.spec.action))
      controller.enqueue(objectKey(action.metadata.namespace, action.spec.workflowRef.name));
  });
  informers.workflowRuns.onChange((old, next) => {
    const run = next ?? old;
    if (run !== undefined && isDue(keyOf(run), next)) controller.enqueue(keyOf(run));
  });

  const actionsFor = (key: string) => informers.workflowActions.byIndex("target", key);

  function isDue(key: string, run: WorkflowRun | undefined): boolean {
    return isPlaceholder(run) || actionsFor(key).some((action) => isWaiting(action, run));
  }

  function isWaiting(action: WorkflowAction, run: WorkflowRun | undefined): boolean {
    const { metadata, status } = action;
    if ((status?.phase ?? "Pending") !== "Pending" || metadata.deletionTimestamp) return false;
    if (hasClaimed(action, run)) return isPlaceholder(run) && run?.metadata.deletionTimestamp === undefined;
    return archive !== undefined && !decided.has(metadata.uid) && needsArchive(action, run);
  }

  async function reconcile(key: string): Promise<Outcome> {
    if (!isDue(key, informers.workflowRuns.get(key))) return done;

    const [namespace = "", name = ""] = key.split("/");
    // Creating and deleting runs is irreversible, so decide on the live objects.
    const live = await ignoreNotFound(api.get({ namespace, name }));
    const waiting: WorkflowAction[] = [];
    for (const cached of inOrder(actionsFor(key)).filter((each) => isWaiting(each, live))) {
      const action = await resultWriter.find(cached.metadata, namespace);
      if (action !== undefined && isWaiting(action, live)) waiting.push(action);
    }

    const action = waiting.find((each) => hasClaimed(each, live)) ?? waiting[0];
    if (action === undefined) return discard(live);

    const { metadata } = await client.of(namespaces).get({ name: namespace });
    let record: ArchiveRecord | undefined;
    let continuation: WorkflowRun | undefined;
    try {
      if (deps.archiver?.isMismatched()) throw new Error("the database is not this cluster's archive");

      record = await archive?.find(metadata.uid, { kind: "WorkflowRun", ...action.spec.workflowRef });
      if (archive && record)
        continuation = await readContinuation(record.workflowRun, informers, { archive, namespaceUid: metadata.uid });
    } catch (error) {
      for (const each of waiting) await resultWriter.send(each, { type: "ARCHIVE_UNAVAILABLE", now: clock.now() });
      return retry(error);
    }

    return restore(action, record, live, continuation).catch((error: unknown) => reportRejection(action, error));
  }

  async function restore(
    action: WorkflowAction,
    record: ArchiveRecord | undefined,
    live: WorkflowRun | undefined,
    continuation: WorkflowRun | undefined,
  ): Promise<Outcome> {
    const members = record ? [record.workflowRun, ...record.calledRuns] : [];
    const archived = members.find(({ metadata }) => metadata.uid === action.spec.workflowRef.uid);
    // The action may have been applied just before the run left the cluster.
    const applied = [live, archived].flatMap((run) => run?.status?.appliedActions ?? []);
    const result =
      applied.find(({ uid }) => uid === action.metadata.uid) ??
      findRejection(archiveObservers, { action, archived, live, now: clock.now() });
    if (result !== undefined) return finish(action, result);
    // The deleted run may be the target, whose latest attempt is not archived yet.
    if (live?.metadata.deletionTimestamp !== undefined) return after(recheckIntervalMs, "the name is not free yet");
    if (record === undefined || archived === undefined)
      throw new Error("the statechart accepted a run that is not archived");

    const plan = await graphs.archivedPlan(record.workflowRun, record.snapshot);
    const changedTemplates = await readChangedTemplates(deps.client, record.workflowRun, record.snapshot);
    const earlierWork = { calledRuns: record.calledRuns, changedTemplates, continuation };
    const { rejection, status } = retryArchived(action, archived, plan, clock.now(), earlierWork);
    if (rejection !== undefined) return finish(action, rejection);
    if (live && !hasClaimed(action, live) && (ownerOf(live) || !isCopyOf(archived, live))) return discard(live);

    const placeholder = live ?? (await api.create(placeholderOf(archived, action.metadata.namespace ?? "")));
    const { name, uid, resourceVersion } = placeholder.metadata;
    if (!(await resultWriter.send(action, { type: "RUN_RECREATED", name, uid, now: clock.now() }))) return requeue;

    informers.workflowRuns.noteWrite(await completePlaceholder(deps, record, placeholder, status), resourceVersion);
    const message = `${action.spec.action} was applied to the archived run ${archived.metadata.uid}, as requested by WorkflowAction ${action.metadata.name}`;
    recordEvent(recorder, workflowRuns, placeholder, { type: "Normal", reason: "WorkflowActionApplied", message });
    return requeue;
  }

  /** Fails the action if a policy or a quota rejects an object, because only an outage may keep an action pending. */
  async function reportRejection({ metadata }: WorkflowAction, error: unknown): Promise<Outcome> {
    if (!(error instanceof StatusError && [400, 403, 413, 422].includes(error.code))) throw error;

    const message = `could not recreate the archived run: ${error.message}`;
    const action = await resultWriter.find(metadata, metadata.namespace);
    const result = findRejection(rejectionObservers, { message, now: clock.now() });
    return action && result ? finish(action, result) : requeue;
  }

  /** Ends an action without restoring its run. */
  async function finish(action: WorkflowAction, result: ActionResult): Promise<Outcome> {
    const { namespace, uid } = action.metadata;
    const claim = action.status?.resultingWorkflow;
    const run = claim && (await ignoreNotFound(api.get({ namespace, name: claim.name })));

    // The status that an earlier pass has sent may still arrive, and would start the run. Either that write or this
    // deletion fails.
    if (run !== undefined && hasClaimed(action, run)) {
      if (!isPlaceholder(run)) return requeue;

      decided.set(uid, result);
      const reason = `WorkflowAction ${action.metadata.name} cannot restore it from the archive`;
      await ignoreNotFound(deleteObject(deps, workflowRuns, run, { reason, ifUnchanged: true }));
    }

    await resultWriter.writeResult(action, result);
    return requeue;
  }

  /** Deletes a placeholder that no Retry will complete, so that its name is free again. */
  async function discard(run: WorkflowRun | undefined): Promise<Outcome> {
    const recheck = after(recheckIntervalMs, "the cache has not caught up");
    if (run === undefined || !isPlaceholder(run) || run.metadata.deletionTimestamp !== undefined) return recheck;

    const { namespace } = run.metadata;
    const owner = ownerOf(run);
    if (owner && isPlaceholder(await ignoreNotFound(api.get({ namespace, name: owner.name })))) return recheck;

    const reason = "no pending Retry is restoring it from the archive";
    await ignoreNotFound(deleteObject(deps, workflowRuns, run, { reason, ifUnchanged: true }));
    const message = `deleted the WorkflowRun, because ${reason}`;
    recordEvent(recorder, workflowRuns, run, { type: "Warning", reason: "WorkflowNotFound", message });
    return requeue;
  }

  return controller;
}
