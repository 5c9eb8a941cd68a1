import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Change } from "#apiserver/index.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { resourceOf, type SimulatedCluster } from "../cluster.ts";
import { retryOfCaller } from "../guarantees/views.ts";
import type { Report, Rule } from "./rule.ts";

/** The maximum clock skew between processes. */
const skewMs = 3000;

const targetOf = ({ spec, status }: WorkflowAction) =>
  status?.resultingWorkflow ?? { ...spec.workflowRef, uid: status?.targetUID ?? spec.workflowRef.uid };

/**
 * Each action has one effect and one result. Every change that only an action can request is written together with that
 * action's record. A record is added only once, and the action's result matches its record.
 */
export function actionRules(cluster: SimulatedCluster, report: Report): Rule {
  /** Every record that ever appeared in a status, and all actions, by action UID. */
  const records = new Map<string, AppliedAction>();
  const actionsByUid = new Map<string, WorkflowAction>();

  function checkRun(workflowRun: WorkflowRun, old: WorkflowRun | undefined): void {
    const { status, metadata } = workflowRun;
    if (status === undefined) return;

    const subject = `WorkflowRun ${metadata.name}`;
    const known = new Set(old?.status?.appliedActions?.map(({ uid }) => uid));
    const fresh = (status.appliedActions ?? []).filter(({ uid }) => !known.has(uid));
    for (const record of fresh) checkRecord(subject, workflowRun, record);
    const ages = fresh.map(({ uid, name }) => `${actionsByUid.get(uid)?.metadata.creationTimestamp} ${name}`);
    if (!jsonEqual(ages, [...ages].sort())) report("actions are applied by age", subject, ages.join());

    const applied = fresh.filter(({ outcome }) => outcome === "Succeeded").map(({ action }) => action);
    for (const { what, by } of effects(workflowRun, old?.status, cluster)) {
      if (!by.some((verb) => applied.includes(verb)))
        report("what only an action can do was done by one", subject, `${what}, with ${applied.join() || "none"}`);
    }

    checkOutcome(subject, fresh, status);
  }

  function checkRecord(subject: string, { metadata }: WorkflowRun, record: AppliedAction): void {
    const { uid, name } = record;
    const action = actionsByUid.get(uid);
    const description = `${name} ${record.action} ${record.outcome} ${record.reason ?? ""}`;
    if (records.has(uid)) report("an action is applied once", subject, description);

    records.set(uid, record);
    const phase = action?.status?.phase ?? "Pending";
    if (phase !== "Pending")
      report("a completed action is not applied again", subject, `${description}, and it is ${phase}`);

    const workflowRef = action && targetOf(action);
    const verb = action?.spec.action;
    const isIntendedTarget = workflowRef?.name === metadata.name && (workflowRef.uid ?? metadata.uid) === metadata.uid;
    if (!isIntendedTarget || verb !== record.action) report("an action is applied to its target", subject, description);
  }

  /** Checks that the run reflects the last action. */
  function checkOutcome(subject: string, fresh: readonly AppliedAction[], status: WorkflowRunStatus): void {
    const done = fresh.filter(({ outcome }) => outcome === "Succeeded");
    const isSelective = ({ uid }: AppliedAction) => {
      const { resume, stop } = actionsByUid.get(uid)?.spec ?? {};
      return (resume ?? stop)?.nodeFieldSelector !== undefined;
    };

    const last = done.findLast((each) => ["Suspend", "Resume"].includes(each.action) && !isSelective(each));
    if (last !== undefined && (last.action === "Suspend") !== (status.suspended ?? false))
      report("an action that succeeded has its effect", subject, `${last.name} ${last.action}: ${status.suspended}`);

    for (const action of done) {
      const { shutdown } = status;
      if (
        action.action === "Terminate"
          ? shutdown === "Terminate"
          : action.action !== "Stop" || isSelective(action) || shutdown
      )
        continue;
      if (["Stop", "Terminate"].includes(action.action))
        report("an action that succeeded has its effect", subject, `${action.name} ${action.action}: ${shutdown}`);
    }
  }

  function checkAction(action: WorkflowAction, old: WorkflowAction | undefined): void {
    const { metadata, spec, status } = action;
    actionsByUid.set(metadata.uid, action);
    const before = old?.status?.phase ?? "Pending";
    if (before !== "Pending" && !jsonEqual(old?.status, status))
      report(
        "an action's result never changes",
        `WorkflowAction ${metadata.name}`,
        JSON.stringify([old?.status, status]),
      );
    if (status === undefined || status.phase === "Pending" || before !== "Pending") return;

    const { phase, reason = "" } = status;
    const subject = `WorkflowAction ${metadata.name} (${spec.action})`;
    const record = records.get(metadata.uid);
    const workflowRun = cluster.object(workflowRuns, spec.workflowRef.name);
    const isTarget =
      workflowRun !== undefined && (targetOf(action).uid ?? workflowRun.metadata.uid) === workflowRun.metadata.uid;
    // The record is deleted along with the action's target.
    if (reason === "WorkflowNotFound" && !isTarget) return;
    if (record !== undefined) {
      const matches = phase === record.outcome && (phase === "Succeeded" || reason === record.reason);
      if (!matches)
        report("an action's status matches its record", subject, `${phase} ${reason}, not ${record.outcome}`);
      return;
    }

    if (phase === "Succeeded") report("a success is recorded before it is reported", subject, `${phase} ${reason}`);
    if (isTarget) checkReason(subject, reason, workflowRun);
  }

  /** Checks the reason of an action without a record against the state of its target. */
  function checkReason(subject: string, reason: string, workflowRun: WorkflowRun): void {
    const { creationTimestamp, deletionTimestamp } = workflowRun.metadata;
    const age = cluster.clock.now() - (parseTime(creationTimestamp) ?? 0);
    // The target did not exist yet when it was looked up.
    const isNew = age < 60_000 + skewMs;
    if (reason === "WorkflowNotFound" && deletionTimestamp === undefined && !isNew)
      report("a target that exists is found", subject, workflowRun.metadata.name);
    if (
      reason === "WorkflowCompleted" &&
      !hasEnded(workflowRun.status?.phase) &&
      (workflowRun.status?.attempt ?? 1) === 1
    )
      report("what has not ended is not called completed", subject, `${workflowRun.status?.phase}`);
  }

  return {
    change({ type, resource, object, previous }: Change) {
      if (type === "DELETED") return;
      if (resource === resourceOf(workflowActions)) {
        checkAction(object as unknown as WorkflowAction, previous as unknown as WorkflowAction | undefined);
      }

      if (resource === resourceOf(workflowRuns)) {
        checkRun(object as unknown as WorkflowRun, previous as unknown as WorkflowRun | undefined);
      }
    },
  };
}

interface Effect {
  readonly what: string;
  /** Any of these verbs explains it. */
  readonly by: readonly string[];
}

/** Whether another run has joined this run's concurrency group later, and cancels the run in progress. */
function hasSuccessor(cluster: SimulatedCluster, uid: string, status: WorkflowRunStatus | undefined): boolean {
  const own = status?.concurrency?.find(({ job }) => job === undefined);
  if (own === undefined) return false;
  return cluster
    .objects(workflowRuns)
    .flatMap((other) => (other.metadata.uid === uid ? [] : (other.status?.concurrency ?? [])))
    .some(
      ({ group, cancelInProgress, joinTime }) => group === own.group && cancelInProgress && joinTime >= own.joinTime,
    );
}

/** Returns the changes in a write that only users can request. */
function effects(workflowRun: WorkflowRun, old: WorkflowRunStatus | undefined, cluster: SimulatedCluster): Effect[] {
  const { status, metadata } = workflowRun;
  if (status === undefined) return [];

  const found: Effect[] = [];
  const isNewAttempt = (status.attempt ?? 1) > (old?.attempt ?? 1);
  if (isNewAttempt && status.rootAttempt !== old?.rootAttempt && retryOfCaller(cluster, workflowRun)) return [];
  if (isNewAttempt) return [{ what: `attempt ${status.attempt}`, by: ["Retry", "Skip"] }];

  const startsSuspended =
    status.observedSpecSuspend && !old?.observedSpecSuspend && (old?.phase ?? "Pending") === "Pending";
  if (status.suspended && !old?.suspended && !startsSuspended) found.push({ what: "suspended", by: ["Suspend"] });
  if (!status.suspended && old?.suspended) found.push({ what: "resumed", by: ["Resume"] });

  const { shutdown } = status;
  // A child run ends with its parent, and a run in a concurrency group ends when a later run supersedes it.
  const isSuperseded =
    status.concurrency?.some(({ job, phase }) => job === undefined && phase === "Cancelling") ||
    // A run that ended in the same write has left its group. If it also timed out, no message may mention the later
    // run.
    (hasEnded(status.phase) &&
      ((status.reason === "TimedOut" && hasSuccessor(cluster, metadata.uid, old)) ||
        [status, ...Object.values(status.jobs ?? {})].some(({ message }) => /superseded by /.test(message ?? ""))));
  const isReplaced = shutdown === "Stop" && metadata.annotations?.[annotations.replaced] !== undefined;
  const mayEndUnprompted = metadata.ownerReferences !== undefined || isSuperseded || isReplaced;
  if (shutdown !== undefined && !mayEndUnprompted && shutdown !== old?.shutdown)
    found.push({ what: `shutdown ${shutdown}`, by: [shutdown] });
  return [...found, ...gateEffects(status, old)];
}

/** Returns the gates that a write approves or stops. */
function gateEffects(status: WorkflowRunStatus, old: WorkflowRunStatus | undefined): Effect[] {
  const found: Effect[] = [];
  for (const [id, job] of Object.entries(status.jobs ?? {})) {
    for (const { name, phase, reason, gate } of job.steps ?? []) {
      const before = old?.jobs?.[id]?.steps?.find((step) => step.name === name);
      if (before?.phase !== "Suspended" || phase === "Suspended") continue;

      const what = `gate ${id}/${name} ${phase}`;
      if (phase === "Succeeded" && gate?.deadline === undefined) found.push({ what, by: ["Resume"] });
      if (phase === "Failed" && reason === "GateStopped") found.push({ what, by: ["Stop"] });
    }
  }

  return found;
}
