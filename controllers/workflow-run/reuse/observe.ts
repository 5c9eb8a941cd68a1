/** Reports how far a run with `spec.reuse` has come with its plan. */

import { callerOf } from "#api/artifacts/expiry.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { unknownUser } from "#api/kubernetes/identity.ts";
import { annotations } from "#api/labels.ts";
import { sourceJobId } from "#api/sources/git.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { type ReuseFacts, wasRetried } from "#machines/workflow-run/reuse.ts";
import type { ReuseStart, WorkflowRunFields } from "#machines/workflow-run/status.ts";
import { hash8 } from "#util/hash.ts";
import { authorsOf } from "#workflows/gates/approvers.ts";
import { comparingRuntime, sourceChanges, sourceOf } from "#workflows/reuse/compare-job.ts";
import type { CompiledRun } from "#workflows/reuse/compiled-run.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
import { whyInputsAreMissing } from "#workflows/reuse/inherited.ts";
import { whyArtifactsAreLost } from "#workflows/reuse/obstacles.ts";
import { planReuse } from "#workflows/reuse/plan.ts";
import { takenOver } from "#workflows/reuse/taken-over.ts";
import { memberOf } from "#workflows/values/values.ts";
import type { ObservedState, RunContext } from "../run/context.ts";
import { adoptJobs } from "./adopt.ts";

interface Runs {
  readonly current: CompiledRun;
  readonly earlier: CompiledRun;
}

const attemptOf = ({ metadata, status }: WorkflowRun) => ({ uid: metadata.uid, attempt: status?.attempt ?? 1 });

/** Returns the run and the earlier run, or why they do not belong together. */
export function runsOf({ run, graph, earlier }: ObservedState, status: WorkflowRunFields): Runs | string | undefined {
  if (earlier === undefined || graph.kind !== "plan" || !graph.compiled.ok || !graph.definition) return undefined;
  if (callerOf(run) !== undefined) return "a called run cannot have spec.reuse; remove its owner reference";

  const subject = `WorkflowRun ${run.spec.reuse?.name}`;
  if (earlier.run === undefined) return `${subject} exists neither in the cluster nor in the archive`;

  if (wasRetried({ recorded: status.reuse, found: attemptOf(earlier.run) }))
    return `${subject} was retried after this run had started; start a new run when it has finished`;

  const problem = whyNotReusable(run, earlier.run, earlier.continuation);
  if (problem !== undefined) return problem;
  if (earlier.compiled === undefined || earlier.compiled.plan.github !== undefined)
    return `${subject} has lost its saved Workflow, or is a GitHub workflow; start a run without reuse`;

  const { definition, compiled, inputs } = graph;
  const missing = whyInputsAreMissing(run, earlier.run, compiled.plan.inputs.keys());
  if (missing !== undefined) return missing;

  const withStatus = { ...run, ...(run.status && { status: { ...run.status, ...status } }) };
  return { current: { run: withStatus, definition, plan: compiled.plan, inputs }, earlier: earlier.compiled };
}

/** Returns what a run records about the earlier run when it starts. */
export function reuseStart({ current, earlier }: Runs, { runtimeOf }: ObservedState): ReuseStart {
  const comparedOn = comparingRuntime(current, earlier, (name) => {
    const runtime = runtimeOf(name);
    return runtime && (runtime.status?.readyReplicas ?? 0);
  });
  return {
    reuse: { name: earlier.run.metadata.name, ...attemptOf(earlier.run), ...(comparedOn && { comparedOn }) },
    authors: authorsOf(earlier.run) ?? [unknownUser],
  };
}

/** Reports nothing while the source is fetched or compared, and after the plan has been confirmed. */
export function observeReuse(context: RunContext, status: WorkflowRunFields): ReuseFacts | undefined {
  const { reuse, jobs = {} } = status;
  const { now } = context;
  const runs = runsOf(context, status);
  if (runs === undefined || reuse?.confirmed) return undefined;

  // A run must not end before its Runs, so even a problem waits for these jobs.
  const implicitJobs = [sourceJobId, compareJobId].map((id) => memberOf(jobs, id));
  if (implicitJobs.some((job) => job?.startTime !== undefined && !hasEnded(job.phase))) return undefined;

  if (typeof runs === "string") {
    const recorded = reuse && { uid: reuse.uid, attempt: reuse.attempt };
    const found = context.earlier?.run && attemptOf(context.earlier.run);
    return { mismatch: { recorded, found, message: runs }, now };
  }

  if (reuse === undefined) return undefined;
  if (reuse.jobs === undefined) return observePlan(runs, reuse, context);

  // Only a read that follows the write proves that no sweep has missed the adopted references.
  if (context.run.status?.reuse?.jobs === undefined) return undefined;

  const adopted = Object.values(jobs).filter(({ origin }) => origin !== undefined);
  const artifactLoss = whyArtifactsAreLost(adopted, runs.earlier.run, now);
  return artifactLoss === undefined ? { now } : { artifactLoss, now };
}

function observePlan({ current, earlier }: Runs, reuse: ReuseStatus, context: RunContext): ReuseFacts | undefined {
  const { now } = context;
  const { plan, run } = current;
  const jobs = run.status?.jobs ?? {};
  const after = sourceOf(current);
  const fetch = memberOf(jobs, sourceJobId);
  if (plan.source?.fetch !== undefined && after === undefined) {
    if (fetch === undefined || !hasEnded(fetch.phase)) return undefined;
    return { endedFetch: fetch, now };
  }

  const comparison = memberOf(jobs, compareJobId);
  if (comparison !== undefined && !hasEnded(comparison.phase)) return undefined;

  const source = sourceChanges(sourceOf(earlier), after, comparison?.steps?.[0]);
  const pair = { current, earlier, source, runtimes: context.runtimes?.() ?? [] };
  const result = planReuse(pair, now);
  if (!result.ok) return { rejection: result.message, now };

  const confirmed = run.metadata.annotations?.[annotations.confirmedPlan];
  if (confirmed !== undefined && confirmed !== hash8(result.jobs)) {
    const rejection = `the plan has changed since it was confirmed, for example after a deployment; continue WorkflowRun ${reuse.name} again to see the new plan`;
    return { rejection, now };
  }

  const planned = { ...reuse, jobs: result.jobs, ...takenOver(pair) };
  const adoption = { plan, jobs, earlier: earlier.run, runAttempt: run.status?.attempt ?? 1, now };
  return { plan: { reuse: planned, jobs: adoptJobs(result, adoption) }, now };
}
