/** Guarantees 4, 5 and 6: which jobs a Retry repeats, which results it keeps, and which approvals it asks for again. */

import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { jsonEqual } from "#util/json.ts";
import type { Rule } from "../rules/rule.ts";
import type { World } from "../world.ts";
import { canBeCleanupJob, conditionValue } from "./conditions.ts";
import {
  allStepsOf,
  appliedBy,
  attemptOf,
  definitionOf,
  dependenciesOf,
  type JobView,
  jobsOf,
  onRunUpdate,
  retryOfCaller,
  selects,
  stepsOf,
} from "./views.ts";

export const retryRules = (world: World): Rule => ({
  change: onRunUpdate((flow, old) => {
    for (const job of jobsOf(world, old).filter((each) => isNewlySkipped(each, flow))) checkSkip(world, job, flow, old);
    if (attemptOf(flow) > attemptOf(old)) checkRetry(world, flow, old);
  }),
});

function checkRetry(world: World, flow: WorkflowRun, old: WorkflowRun): void {
  const retry: WorkflowActionSpec["retry"] =
    retryOfCaller(world, flow) ?? appliedBy(world, flow, old).find(({ action }) => action === "Retry")?.retry ?? {};
  const skipped = jobsOf(world, old)
    .filter((job) => isNewlySkipped(job, flow))
    .map(({ key }) => key);
  const { jobs, env } = definitionOf(world, flow);
  const changed = changedInputs(definitionOf(world, flow), old, retry.inputs ?? {});
  const mentionsInput = (part: unknown) =>
    changed.some((name) => new RegExp(`inputs\\.${name}\\b|\\(inputs\\)`).test(JSON.stringify(part ?? "")));
  const usesInput = (spec: JobSpec = {}) =>
    mentionsInput(computationOf(spec)) || (spec.uses === undefined && mentionsInput(env));
  const runsAgain = (id: string) => skipped.includes(id) || !hasEnded(flow.status?.jobs?.[id]?.phase);
  /** Whether the job comes before a job that runs again and that is, or depends on, one of the given jobs. */
  const precedes = (id: string, isChanged: (id: string) => boolean) =>
    Object.keys(jobs).some((later) => {
      const dependencies = dependenciesOf(jobs, later);
      return runsAgain(later) && dependencies.includes(id) && [later, ...dependencies].some(isChanged);
    });
  const isSelected = (job: JobView) =>
    retry.restartSuccessful === true &&
    [undefined, ...stepsOf(world, job)].some((step) => selects(retry.nodeFieldSelector ?? "", job, step));
  const details = JSON.stringify({ retry, changed, again: Object.keys(jobs).filter(runsAgain) });
  const current = jobsOf(world, flow);

  for (const job of jobsOf(world, old).filter(({ status }) => status.instances === undefined)) {
    const { id, subject, spec, status } = job;
    if (skipped.includes(job.key)) continue;
    const successors = current.filter((each) => each.id === id && jsonEqual(each.status.matrix, status.matrix));
    const kept = successors.find((each) => hasEnded(each.status.phase));
    const isStale = usesInput(spec) || dependenciesOf(jobs, id).some(runsAgain);
    const hasGate = status.phase === "Succeeded" && containsGate(world, spec);
    if (hasGate && precedes(id, (other) => usesInput(jobs[other]))) {
      world.check("an approval holds only for the approved inputs", kept === undefined, subject, details);
    }
    if (kept !== undefined) {
      const isValid =
        !isStale &&
        !readsChangedStrategy(job, kept, old, flow) &&
        successors.some((each) => jsonEqual(each.status, status));
      world.check("a kept result is still valid", isValid, subject, details);
    }
    const next = successors.find((each) => each.status.steps !== undefined && !hasEnded(each.status.phase));
    if (next !== undefined)
      world.check("a kept result is still valid", retry.fromFailedStep === true && !isStale, subject, details);
    const reopened = successors.find((each) => each.key === job.key && !hasEnded(each.status.phase));
    const call = reopened?.status.opened?.call;
    if (call) world.check("a kept result is still valid", !isStale, subject, details);
    const hasResults =
      status.phase === "Failed" && world.object(workflowRuns, status.workflowRunName ?? "")?.status?.jobs;
    const mayRestart =
      isStale ||
      isSelected(job) ||
      (changed.length > 0 && containsGate(world, spec)) ||
      /run\./.test(JSON.stringify([spec.with, spec.if]));
    if (reopened && hasResults && !mayRestart && conditionValue(spec.if, { cancelled: false }) !== false)
      world.check("a successful job runs again only for a reason", call !== undefined, subject, details);
    // A job with a condition can be reopened only to be skipped.
    const startsAgain = successors.length > 0 && kept === undefined && (next !== undefined || spec.if === undefined);
    if (retry.fromFailedStep && status.phase === "Failed" && startsAgain) checkKeptSteps(world, job, next);
    if (status.phase !== "Succeeded") continue;
    const hasReason =
      isStale ||
      isSelected(job) ||
      // A matrix whose condition no longer holds is reopened only to be skipped as a whole.
      (job.key !== id && /(?<!!\()run\.attempt == 1/.test(String(spec.if))) ||
      canBeCleanupJob(spec.if) ||
      conditionValue(spec.if, { cancelled: false }) === false ||
      (mentionsInput(spec.strategy) && (successors.length === 0 || JSON.stringify(spec).includes("strategy."))) ||
      (hasGate && precedes(id, (other) => usesInput(jobs[other]) || mentionsInput(jobs[other]?.strategy)));
    world.check("a successful job runs again only for a reason", kept !== undefined || hasReason, subject, details);
  }
}

function isNewlySkipped({ key, status }: JobView, flow: WorkflowRun): boolean {
  const { reason, opened } = flow.status?.jobs?.[key] ?? {};
  return reason === "SkippedByUser" && status.reason !== reason && (opened?.runAttempt ?? 1) === attemptOf(flow);
}

function checkSkip(world: World, job: JobView, flow: WorkflowRun, old: WorkflowRun): void {
  const { skip, requester } = appliedBy(world, flow, old).find(({ action }) => action === "Skip") ?? {};
  const { skippedBy, outputs = {}, artifacts } = flow.status?.jobs?.[job.key] ?? {};
  const isRequested =
    skip !== undefined && selects(skip.nodeFieldSelector, job) && ["Failed", "Cancelled"].includes(job.status.phase);
  const details = JSON.stringify(skip ?? {});
  world.check(
    "only a Skip that selects a failed job skips it, and records its user",
    isRequested && skippedBy === requester?.username,
    job.subject,
    details,
  );
  world.check(
    "nothing of a discarded attempt is visible",
    !artifacts && jsonEqual(outputs, skip?.outputParameters ?? {}),
    job.subject,
    details,
  );
  world.check("a Skip passes no gate", !hasClosedGate(world, job), job.subject, details);
}

function hasClosedGate(world: World, job: JobView): boolean {
  const { spec, status } = job;
  if (!containsGate(world, spec) || status.instances || status.reason === "ConditionNotMet") return false;
  const child = world.lastVersion(workflowRuns, status.workflowRunName ?? status.opened?.call?.name ?? "");
  if (child?.status?.jobs) return jobsOf(world, child).some((each) => hasClosedGate(world, each));
  return (
    !status.steps ||
    stepsOf(world, job).some(
      (step) => step.spec.suspend && step.status.phase !== "Succeeded" && step.status.reason !== "ConditionNotMet",
    )
  );
}

function checkKeptSteps(world: World, job: JobView, next: JobView | undefined): void {
  const kept = next ? allStepsOf(world, next) : [];
  for (const { subject, status } of stepsOf(world, job).flatMap((step) => [...stepsOf(world, step), step])) {
    if (status.phase !== "Succeeded" && status.reason !== "ConditionNotMet") return;
    if (status.phase !== "Succeeded") continue;
    const isKept = kept.some((step) => jsonEqual(step.status, status));
    world.check("a Retry from the failed step repeats no earlier step", isKept, subject, "its result was discarded");
  }
}

/** Returns the keys that determine the result of a job, or of one instance with given matrix values. */
const computationOf = ({ strategy: _strategy, concurrency: _group, name: _name, ...rest }: JobSpec): JobSpec => rest;

function changedInputs({ inputs, on }: WorkflowSpec, { spec, status }: WorkflowRun, given: object): string[] {
  const triggers = Object.values(on ?? {}) as (Pick<WorkflowSpec, "inputs"> | null)[];
  const declared = inputs ?? triggers.find((trigger) => trigger?.inputs)?.inputs;
  const before: Record<string, unknown> = { ...spec.inputs, ...status?.inputs };
  return Object.entries(given).flatMap(([name, value]) => {
    const { type = "string", options, default: fallback } = declared?.[name] ?? {};
    const empty = { string: "", artifact: "", number: 0, boolean: false, choice: options?.[0] }[type];
    return String(before[name] ?? fallback ?? empty) === String(value) ? [] : [name];
  });
}

function readsChangedStrategy(job: JobView, kept: JobView, old: WorkflowRun, flow: WorkflowRun): boolean {
  const text = JSON.stringify(computationOf(job.spec));
  const [before, after] = [old, flow].map(({ status }) => status?.jobs?.[job.id]?.instances);
  return (
    (text.includes("strategy.job-index") && job.key !== kept.key) ||
    (text.includes("strategy.job-total") && after !== undefined && before !== after)
  );
}

function containsGate(world: World, { steps = [], uses = "" }: JobSpec): boolean {
  const called = Object.values(world.lastVersion(workflows, uses)?.spec.jobs ?? {});
  return steps.some(({ suspend }) => suspend !== undefined) || called.some((job) => containsGate(world, job));
}
