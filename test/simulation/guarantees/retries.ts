/** Guarantees 4, 5 and 6: which jobs a Retry repeats, which results it keeps, and which approvals it asks for again. */

import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { jsonEqual } from "#util/json.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { Rule } from "../rules/rule.ts";
import { canBeCleanupJob, conditionValue, hasStatusFunction } from "./conditions.ts";
import {
  allStepsOf,
  appliedBy,
  attemptOf,
  compareJobId,
  definitionOf,
  dependenciesOf,
  ignoresCleanup,
  type JobView,
  jobsOf,
  onRunUpdate,
  retryOfCaller,
  selects,
  stepsOf,
} from "./views.ts";

export const retryRules = (cluster: SimulatedCluster): Rule => ({
  change: onRunUpdate((workflowRun, old) => {
    for (const job of jobsOf(cluster, old).filter((each) => isNewlySkipped(each, workflowRun)))
      checkSkip(cluster, job, workflowRun, old);
    if (attemptOf(workflowRun) > attemptOf(old)) checkRetry(cluster, workflowRun, old);
  }),
});

/** A job of the previous attempt, and how a Retry or Skip affects it. */
interface RetriedJob {
  readonly job: JobView;
  /** The same job or matrix instance in the new attempt. */
  readonly successors: readonly JobView[];
  readonly isStale: boolean;
  readonly hasGate: boolean;
  readonly cleanup: ReturnType<typeof cleanupAfter>;
  /** Whether the job has a gate before a job that reads the outputs that a Skip supplied. */
  readonly guardsSupplied: boolean;
}

function checkRetry(cluster: SimulatedCluster, workflowRun: WorkflowRun, old: WorkflowRun): void {
  const retry: NonNullable<WorkflowActionSpec["retry"]> =
    retryOfCaller(cluster, workflowRun) ??
    appliedBy(cluster, workflowRun, old).find(({ action }) => action === "Retry")?.retry ??
    {};
  const skipped = jobsOf(cluster, old)
    .filter((job) => isNewlySkipped(job, workflowRun))
    .map(({ key }) => key);
  const { jobs, env } = definitionOf(cluster, workflowRun);
  const changed = changedInputs(definitionOf(cluster, workflowRun), old, retry.inputs ?? {});
  const mentionsInput = (part: unknown) =>
    changed.some((name) => new RegExp(`inputs\\.${name}\\b|\\(inputs\\)`).test(JSON.stringify(part ?? "")));
  const usesInput = (spec: JobSpec = {}) =>
    mentionsInput(computationOf(spec)) || (spec.uses === undefined && mentionsInput(env));
  const runsAgain = (id: string) => skipped.includes(id) || !hasEnded(workflowRun.status?.jobs?.[id]?.phase);
  /** Whether the job comes before a job that runs again and that is, or depends on, one of the given jobs. */
  const precedes = (id: string, isChanged: (id: string) => boolean) =>
    Object.keys(jobs).some((later) => {
      const dependencies = dependenciesOf(jobs, later);
      return runsAgain(later) && dependencies.includes(id) && [later, ...dependencies].some(isChanged);
    });
  const isSelected = (job: JobView) =>
    retry.restartSuccessful === true &&
    [undefined, ...stepsOf(cluster, job)].some((step) => selects(retry.nodeFieldSelector ?? "", job, step));
  const supplied = jobsOf(cluster, workflowRun).filter(
    ({ key, status }) => skipped.includes(key) && Object.values(status.outputs ?? {}).some(Boolean),
  );
  const usesSupplied = (id: string) =>
    supplied.some((job) => new RegExp(`needs\\.${job.id}\\.(outputs|instances)`).test(JSON.stringify(jobs[id])));
  const isReopened = (id: string) =>
    current.some((job) => job.id === id && job.status.instances === undefined && !hasEnded(job.status.phase));
  const details = JSON.stringify({ retry, changed, again: Object.keys(jobs).filter(runsAgain) });
  const current = jobsOf(cluster, workflowRun);

  for (const job of jobsOf(cluster, old).filter(({ status }) => status.instances === undefined)) {
    const { id, subject, spec, status } = job;
    if (skipped.includes(job.key)) continue;

    const successors = current.filter((each) => each.id === id && jsonEqual(each.status.matrix, status.matrix));
    const kept = successors.find((successor) => hasEnded(successor.status.phase));
    const isStale = usesInput(spec) || dependenciesOf(jobs, id).some(runsAgain);
    const hasGate = status.phase === "Succeeded" && containsGate(cluster, spec);
    const cleanup = cleanupAfter(id, jobs, old, isReopened);
    const guardsSupplied =
      containsGate(cluster, spec) && !supplied.some((each) => each.id === id) && precedes(id, usesSupplied);
    if (hasGate && (guardsSupplied || precedes(id, (other) => usesInput(jobs[other])))) {
      cluster.check("an approval holds only for the approved inputs", kept === undefined, subject, details);
    }

    const retried = { job, successors, isStale, hasGate, cleanup, guardsSupplied };
    if (kept !== undefined) checkKeptResult(retried, kept);

    const next = successors.find(
      (successor) => successor.status.steps !== undefined && !hasEnded(successor.status.phase),
    );
    if (next !== undefined) checkContinuedJob(retried, next);

    checkReopenedCall(retried);
    // A job with a condition can be reopened only to be skipped.
    const startsAgain = successors.length > 0 && kept === undefined && (next !== undefined || spec.if === undefined);
    if (retry.fromFailedStep && status.phase === "Failed" && startsAgain) checkKeptSteps(cluster, job, next);
    if (status.phase === "Succeeded") checkSuccessfulJob(retried, kept);
  }

  function checkKeptResult({ job, successors, isStale, cleanup }: RetriedJob, kept: JobView): void {
    const { id, subject, spec, status } = job;
    // A Skip keeps the values of an earlier Skip, unless it skips a dependency of that job.
    const staysSkipped =
      status.reason === "SkippedByUser" &&
      skipped.length > 0 &&
      !dependenciesOf(jobs, id).some((need) => skipped.includes(need));
    const wasStopped = status.phase === "Cancelled" || (status.phase === "Skipped" && status.reason === "Stopped");
    const isUnanswered = wasStopped && job.key === id && spec.steps?.some(({ suspend }) => suspend?.approvers);
    const isBypassed = isUnanswered && skipped.length === 0 && precedes(id, runsAgain);
    const isValid =
      !isBypassed &&
      (!isStale || staysSkipped) &&
      !(status.phase === "Succeeded" && cleanup.isNeededAgain) &&
      !readsChangedStrategy(job, kept, old, workflowRun) &&
      successors.some((successor) => jsonEqual(withoutIds(successor.status), withoutIds(status)));
    cluster.check("a kept result is still valid", isValid, subject, details);
  }

  function checkContinuedJob({ job: { subject }, isStale, cleanup }: RetriedJob, next: JobView): void {
    const keepsSteps = next.status.steps?.some(({ phase }) => phase === "Succeeded");
    const isIntact =
      !cleanup.isUndone && !(keepsSteps && cleanup.mayBeUndone && !ignoresCleanup(cluster, workflowRun, old));
    cluster.check(
      "a kept result is still valid",
      retry.fromFailedStep === true && !isStale && isIntact,
      subject,
      details,
    );
  }

  function checkReopenedCall({ job, successors, isStale, cleanup, guardsSupplied }: RetriedJob): void {
    const { subject, spec, status } = job;
    const reopened = successors.find((successor) => successor.key === job.key && !hasEnded(successor.status.phase));
    const call = reopened?.status.opened?.call;
    if (call) cluster.check("a kept result is still valid", !isStale && !cleanup.isUndone, subject, details);

    const hasResults =
      status.phase === "Failed" && cluster.object(workflowRuns, status.workflowRunName ?? "")?.status?.jobs;
    const mayRestart =
      cleanup.wasEverUndone ||
      guardsSupplied ||
      isStale ||
      isSelected(job) ||
      (changed.length > 0 && containsGate(cluster, spec)) ||
      /run\./.test(JSON.stringify([spec.with, spec.if]));
    if (reopened && hasResults && !mayRestart && conditionValue(spec.if, { cancelled: false }) !== false)
      cluster.check("a successful job runs again only for a reason", call !== undefined, subject, details);
  }

  function checkSuccessfulJob(retried: RetriedJob, kept: JobView | undefined): void {
    const { job, successors, isStale, hasGate, cleanup, guardsSupplied } = retried;
    const { id, subject, spec } = job;
    const selected = old.spec.onlyJobs?.flatMap((only) => [only, ...dependenciesOf(jobs, only)]);
    const hasReason =
      cleanup.mayBeNeededAgain ||
      guardsSupplied ||
      isStale ||
      isSelected(job) ||
      // A run that ended without a plan makes one now, from the sources as they are now.
      (id === compareJobId && old.status?.reuse?.jobs === undefined) ||
      // A matrix whose condition no longer holds is reopened only to be skipped as a whole.
      (job.key !== id && /(?<!!\()run\.attempt == 1/.test(String(spec.if))) ||
      // So is a matrix that `onlyJobs` does not select.
      (job.key !== id && selected?.includes(id) === false) ||
      canBeCleanupJob(spec.if) ||
      conditionValue(spec.if, { cancelled: false }) === false ||
      (mentionsInput(spec.strategy) && (successors.length === 0 || JSON.stringify(spec).includes("strategy."))) ||
      (hasGate && precedes(id, (other) => usesInput(jobs[other]) || mentionsInput(jobs[other]?.strategy)));
    cluster.check("a successful job runs again only for a reason", kept !== undefined || hasReason, subject, details);
  }
}

/** A kept instance changes only in the IDs that it records when it moves. */
const withoutIds = ({ formerId: _, attempts, ...rest }: JobView["status"]) => ({
  ...rest,
  attempts: attempts?.map(({ formerId: _id, ...attempt }) => attempt) ?? [],
});

/** Describes what the later jobs have done to a job's work. */
function cleanupAfter(id: string, jobs: WorkflowSpec["jobs"], old: WorkflowRun, isReopened: (id: string) => boolean) {
  const later = Object.keys(jobs).filter((other) => dependenciesOf(jobs, other).includes(id));
  const undoers = later.filter((other) => [jobs[other]?.undoes].flat().includes(id));
  const hasRun = (other: string) => old.status?.jobs?.[other]?.phase !== "Skipped";
  const hasEverRun = (other: string) => hasRun(other) || old.status?.jobs?.[other]?.attempts !== undefined;
  const followsUser = (other: string) =>
    dependenciesOf(jobs, other).some((between) => later.includes(between) && isReopened(between));
  const canBeRollback = (other: string) =>
    jobs[other]?.if !== undefined && conditionValue(jobs[other].if, { cancelled: false }) !== true;
  return {
    isUndone: undoers.some(hasRun),
    wasEverUndone: undoers.some(hasEverRun),
    mayBeUndone: later.filter(hasRun).some((other) => !jobs[other]?.undoes && hasStatusFunction(jobs[other]?.if)),
    isNeededAgain: undoers.filter(hasRun).some(followsUser),
    mayBeNeededAgain: undoers.filter(hasEverRun).some((other) => followsUser(other) || canBeRollback(other)),
  };
}

function isNewlySkipped({ key, status }: JobView, workflowRun: WorkflowRun): boolean {
  const { reason, opened, origin } = workflowRun.status?.jobs?.[key] ?? {};
  // reuse.ts checks that the earlier run had the same result.
  if (origin !== undefined) return false;
  return reason === "SkippedByUser" && status.reason !== reason && (opened?.runAttempt ?? 1) === attemptOf(workflowRun);
}

function checkSkip(cluster: SimulatedCluster, job: JobView, workflowRun: WorkflowRun, old: WorkflowRun): void {
  const { skip, requester } = appliedBy(cluster, workflowRun, old).find(({ action }) => action === "Skip") ?? {};
  const { skippedBy, outputs = {}, artifacts } = workflowRun.status?.jobs?.[job.key] ?? {};
  const isRequested =
    skip !== undefined && selects(skip.nodeFieldSelector, job) && ["Failed", "Cancelled"].includes(job.status.phase);
  const details = JSON.stringify(skip ?? {});
  cluster.check(
    "only a Skip that selects a failed job skips it, and records its user",
    isRequested && skippedBy === requester?.username,
    job.subject,
    details,
  );
  cluster.check(
    "nothing of a discarded attempt is visible",
    !artifacts && jsonEqual(outputs, skip?.outputParameters ?? {}),
    job.subject,
    details,
  );
  cluster.check("a Skip passes no gate", !hasClosedGate(cluster, job), job.subject, details);
}

function hasClosedGate(cluster: SimulatedCluster, job: JobView): boolean {
  const { spec, status } = job;
  if (!containsGate(cluster, spec) || status.instances || status.reason === "ConditionNotMet") return false;

  const child = cluster.lastVersion(workflowRuns, status.workflowRunName ?? status.opened?.call?.name ?? "");
  if (child?.status?.jobs) return jobsOf(cluster, child).some((each) => hasClosedGate(cluster, each));
  return (
    !status.steps ||
    stepsOf(cluster, job).some(
      (step) => step.spec.suspend && step.status.phase !== "Succeeded" && step.status.reason !== "ConditionNotMet",
    )
  );
}

function checkKeptSteps(cluster: SimulatedCluster, job: JobView, next: JobView | undefined): void {
  const kept = next ? allStepsOf(cluster, next) : [];
  for (const { subject, status } of stepsOf(cluster, job).flatMap((step) => [...stepsOf(cluster, step), step])) {
    if (status.phase !== "Succeeded" && status.reason !== "ConditionNotMet") return;
    if (status.phase !== "Succeeded") continue;

    const isKept = kept.some((step) => jsonEqual(step.status, status));
    cluster.check("a Retry from the failed step repeats no earlier step", isKept, subject, "its result was discarded");
  }
}

/** Returns the keys that determine the result of a job, or of one instance with given matrix values. */
const computationOf = ({ strategy: _strategy, concurrency: _group, name: _name, ...rest }: JobSpec): JobSpec => rest;

/** Returns the current value of each input that a Workflow declares. */
export function inputsOf({ inputs, on }: WorkflowSpec, { spec, status }: WorkflowRun): Record<string, string> {
  const triggers = Object.values(on ?? {}) as (Pick<WorkflowSpec, "inputs"> | null)[];
  const declared = inputs ?? triggers.find((trigger) => trigger?.inputs)?.inputs ?? {};
  const given: Record<string, unknown> = { ...spec.inputs, ...status?.inputs };
  const values = Object.entries(declared).map(([name, { type = "string", options, default: fallback }]) => {
    const empty = { string: "", artifact: "", number: 0, boolean: false, choice: options?.[0] }[type];
    return [name, String(given[name] ?? fallback ?? empty)];
  });
  return Object.fromEntries(values);
}

function changedInputs(workflow: WorkflowSpec, workflowRun: WorkflowRun, overrides: object): string[] {
  const before = inputsOf(workflow, workflowRun);
  return Object.entries(overrides).flatMap(([name, value]) => (before[name] === String(value) ? [] : [name]));
}

function readsChangedStrategy(job: JobView, kept: JobView, old: WorkflowRun, workflowRun: WorkflowRun): boolean {
  const text = JSON.stringify(computationOf(job.spec));
  const [before, after] = [old, workflowRun].map(({ status }) => status?.jobs?.[job.id]?.instances);
  return (
    (text.includes("strategy.job-index") && job.key !== kept.key) ||
    (text.includes("strategy.job-total") && after !== undefined && before !== after)
  );
}

export function containsGate(cluster: SimulatedCluster, job: JobSpec, withApprovers = false): boolean {
  const { steps = [], uses = "" } = job;
  const called = Object.values(cluster.lastVersion(workflows, uses)?.spec.jobs ?? {});
  return (
    steps.some(({ suspend }) => (withApprovers ? suspend?.approvers : suspend) !== undefined) ||
    called.some((each) => containsGate(cluster, each, withApprovers))
  );
}
