import type { Run } from "#api/kinds/run.ts";
import { type JobStatus, maxJobArtifacts, type StepStatus } from "#api/kinds/workflow-run.ts";
import type { RunFailureReason } from "#api/reasons.ts";
import { timestamp } from "#api/time.ts";
import { noStepEnded } from "#machines/derive.ts";
import type { StepEvent } from "#machines/step.ts";
import { cannotStartReasons, hasNamesLeft, type RunEnd } from "#machines/step-status.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { type Budget, bytesOf } from "../budget.ts";
import { buildRun, runNameOf } from "../build-run.ts";
import { holds, notMet } from "../conditions.ts";
import { type JobContext, whyUnavailable, workspaceOf } from "../job-context.ts";
import { messageOf } from "../waiting.ts";
import { firstSeen, observeAbsence, sightingDelayMs } from "../work/observe-child.ts";
import { cannotStart } from "./chain.ts";
import { ownValues, type StepListContext } from "./context.ts";
import type { StepReport } from "./runner.ts";
import { stepRunners } from "./runners.ts";

/** A script step, and the inputs for its decisions. */
export interface StepContext {
  readonly context: JobContext;
  /** The job, with the changes from this pass. */
  readonly job: JobStatus;
  readonly stepList: StepListContext;
  readonly plan: StepPlan;
  /** The step as stored in the API server. Only a Run that the stored step names can be missing. */
  readonly stored: Pick<StepStatus, "runName"> | undefined;
  /** Whether the step must end, along with its job or with the step that uses its Action. */
  readonly isEnding: boolean;
  readonly budget: Budget;
}

/** Returns the next event for a step whose turn it is to run. */
export function observeTurn({ context, job, stepList, plan }: StepContext, step: StepStatus): StepEvent | undefined {
  const { now } = context;
  if (lostFiles(context, job) !== undefined) return undefined; // the job handles this
  const built = buildRun(context, job, stepList, plan, step.collision ?? 0);
  if (built.ok) return { type: "START", runName: built.run.metadata.name, now };
  // The Runtime may still be created. The workspace reports that it is waiting for the Runtime.
  if (built.reason === "RuntimeNotFound") return undefined;
  const reason = cannotStartReasons.find((each) => each === built.reason) ?? "ExpressionFailed";
  return cannotStart(stepList, plan, { reason, message: built.message, now });
}

/**
 * Returns why a step's files are unavailable, or undefined if they exist or have yet to be created. A workspace that a step has
 * used never comes back. Before first use, a missing workspace is created.
 */
function lostFiles(context: JobContext, job: JobStatus): string | undefined {
  const workspace = workspaceOf(context, job);
  return noStepEnded(job.steps ?? []) && workspace.kind === "absent" ? undefined : whyUnavailable(workspace);
}

/** Returns the next event for a step whose child Run was requested. */
export function observeRun(input: StepContext, step: StepStatus): StepEvent | undefined {
  const { context, job, stepList, plan, stored, isEnding } = input;
  const { seen, now } = context;
  const name = step.runName ?? "";
  // The Run was requested in this pass, so it cannot exist yet.
  if (stored?.runName !== name) return undefined;
  const found = seen.runs.get(name) ?? { kind: "absent" };
  const nextName = () => runNameOf(context, job, plan, stepList.parent, (step.collision ?? 0) + 1);

  if (found.kind !== "owned") {
    const child = { kind: "Run", name, isTaken: found.kind === "foreign", isStopping: step.phase === "Stopping" };
    const cancel = isEnding ? ({ type: "CANCEL" } as const) : undefined;
    const event = observeAbsence(
      context,
      { ...child, nextName: () => ({ runName: nextName() }), cancel },
      input.budget,
    );
    // Do not create the Run if the files are lost. Their Runtime may have been deleted too, and the step would wait for it in
    // vain.
    const isDue = event?.type === "CHILD_MISSING" && !child.isStopping && step.startTime === undefined;
    const missed = isDue && !noStepEnded(job.steps ?? []) ? lostFiles(context, job) : undefined;
    return missed === undefined ? event : observeLostFiles(job, missed, nextName, now);
  }
  const run = found.object;
  const ended = observeEnd(run, input);
  if (ended !== undefined) return ended;
  if (step.phase === "Stopping") return run.spec.termination === undefined ? { type: "CANCEL" } : undefined;
  if (isEnding) return { type: "CANCEL" };
  const lost = lostFiles(context, job);
  if (lost !== undefined && neverClaimed(run)) return observeLostFiles(job, lost, nextName, now);
  return observeProgress(run, input, firstSeen(context, run));
}

/** Whether no attempt of the Run has started, and none can start in its current phase. */
export const neverClaimed = (run: Run): boolean =>
  (run.status?.attempt ?? 0) === 0 && (run.status?.phase ?? "Pending") === "Pending";

/**
 * Handles files that were lost before the step started. The first step takes a new workspace, but a later step would miss the
 * earlier files.
 */
function observeLostFiles(job: JobStatus, message: string, nextName: () => string, now: number): StepEvent | undefined {
  if (!noStepEnded(job.steps ?? [])) return { type: "CHILD_FAILED", reason: "WorkspaceLost", message, now };
  // A new Run is useless without a new workspace, so the job ends the step.
  return hasNamesLeft(job) ? { type: "REPLACE", runName: nextName(), message, now } : undefined;
}

function observeEnd(run: Run, input: StepContext): StepEvent | undefined {
  const { job, budget } = input;
  const { now } = input.context;
  const status = run.status ?? { phase: "Pending" };
  if (!["Succeeded", "Failed", "Timeout", "Cancelled"].includes(status.phase)) return undefined;
  const report = reportOf(input.context, input.plan, run);
  const { warnings = [] } = report;
  const end: RunEnd = {
    now,
    ...(warnings.length > 0 && budget.take(bytesOf(warnings)) && { warnings }),
    ...(status.exitCode === undefined ? {} : { exitCode: status.exitCode }),
    ...(status.attempt === undefined ? {} : { attempt: status.attempt }),
    ...(status.startTime === undefined ? {} : { startTime: status.startTime }),
    ...(status.completionTime === undefined ? {} : { completionTime: status.completionTime }),
  };
  const failed = (reason: Exclude<RunFailureReason, "Cancelled">, left: FailureDetails): StepEvent => {
    const continued = report.continued || continuesOnError(input);
    return { type: "CHILD_FAILED", reason, ...(continued && { continued }), ...end, ...left };
  };
  const outputs = status.outputs && report.outputs;
  switch (status.phase) {
    case "Succeeded": {
      if (report.skipped) return { type: "CHILD_SKIPPED", message: whySkipped(input.plan), now };
      const size = bytesOf([outputs, status.artifactRefs]);
      if (!budget.take(size)) {
        const text = `the outputs and artifacts of Run ${run.metadata.name} would exceed the size limit of the WorkflowRun's status`;
        return failed("OutputsTooLarge", { message: text });
      }
      const artifacts = artifactCount(job, run);
      if (artifacts > maxJobArtifacts) {
        const text = `after Run ${run.metadata.name}, the job would have ${artifacts} distinct artifacts, but the limit is ${maxJobArtifacts}; store a directory as one artifact, or split the job`;
        return failed("ArtifactInvalid", { message: text, ...(outputs && { outputs }) });
      }
      return { type: "CHILD_SUCCEEDED", ...(outputs && { outputs }), ...end };
    }
    case "Failed":
    case "Timeout":
      return failed(failureOf(status.reason), failureDetails(run, outputs, report.error, input));
    default:
      return { type: "CHILD_CANCELLED", ...end, ...failureDetails(run, outputs, undefined, input) };
  }
}

const reportOf = (context: JobContext, { work }: StepPlan, run: Run): StepReport =>
  stepRunners[work.kind]?.report(context, work, run) ?? { outputs: run.status?.outputs ?? {} };

function whySkipped({ work, if: condition }: StepPlan): string {
  return work.kind === "github" && work.step.phase === "main" ? notMet(condition) : "the action had nothing to do";
}

interface FailureDetails {
  readonly outputs?: Record<string, string>;
  readonly message: string;
}

/**
 * Returns the message and outputs of an unsuccessful Run. Outputs that do not fit are mentioned in the message, but do not
 * change the reason.
 */
function failureDetails(
  run: Run,
  outputs: FailureDetails["outputs"],
  error: string | undefined,
  input: StepContext,
): FailureDetails {
  const { budget } = input;
  const { metadata, status } = run;
  const message = budget.fit(error ?? runMessage(run, input) ?? `Run ${metadata.name} ended as ${status?.phase}`);
  if (outputs === undefined) return { message };
  if (budget.takeOutputs(outputs)) return { outputs, message };
  return {
    message: `${message}; the outputs of Run ${metadata.name} would exceed the size limit of the WorkflowRun's status`,
  };
}

function runMessage(run: Run, { context, job }: StepContext): string | undefined {
  const workspace = workspaceOf(context, job);
  return messageOf(run, workspace.kind === "owned" ? workspace.object.status?.boundPod : undefined);
}

/** Whether the job tolerates this step's failure. */
function continuesOnError({ stepList, plan }: StepContext): boolean {
  return holds(plan.continueOnError, () => ownValues(stepList, plan));
}

/** Returns how many artifacts the job would have after adding a Run's artifacts. An existing name is replaced. */
function artifactCount(job: JobStatus, run: Run): number {
  const names = (run.status?.artifactRefs ?? []).map(({ name }) => name);
  return new Set([...Object.keys(job.artifacts ?? {}), ...names]).size;
}

/** A failed Run always has one of these reasons, unless its status was written manually. */
function failureOf(reason: string | undefined): Exclude<RunFailureReason, "Cancelled"> {
  return (reason ?? "AttemptLost") as Exclude<RunFailureReason, "Cancelled">;
}

function observeProgress(run: Run, input: StepContext, since: number): StepEvent | undefined {
  const { phase, reason, startTime, attempt } = run.status ?? { phase: "Pending" };
  const { now } = input.context;
  const message = runMessage(run, input);
  const waits = phase === "Pending" && reason !== undefined;
  if (!waits && now - since < sightingDelayMs) return undefined;
  return {
    type: "CHILD_SEEN",
    startTime: startTime ?? run.metadata.creationTimestamp ?? timestamp(since),
    ...(attempt !== undefined && attempt > 1 && { attempt }),
    ...(waits ? { reason, ...(message === undefined ? {} : { message }) } : {}),
  };
}
