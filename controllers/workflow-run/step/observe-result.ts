import type { Run } from "#api/kinds/run.ts";
import { type JobStatus, maxJobArtifacts } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import type { StepEvent } from "#machines/step/machine.ts";
import type { RunEnd } from "#machines/step/status.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { type Budget, bytesOf, outputsFit, shortMessage } from "#workflows/runs/status-budget.ts";
import { notMet } from "../conditions.ts";
import { budgetOf } from "../job/context.ts";
import { workspaceOf } from "../job/workspace.ts";
import { ifOwned } from "../run/context.ts";
import { continuesOnError, type StepContext } from "./context.ts";
import { resultDelayMs } from "./result-delay.ts";
import type { StepReport } from "./runner.ts";
import { stepRunners } from "./runners.ts";
import { messageOf } from "./waiting.ts";

type RunResult = Extract<StepEvent, { type: "CHILD_SUCCEEDED" | "CHILD_FAILED" | "CHILD_CANCELLED" | "CHILD_SKIPPED" }>;

/** Returns the event that reports the end of a step's Run, or undefined if the Run has not finished. */
export function observeResult(context: StepContext, run: Run): RunResult | undefined {
  const { step, now } = context;
  const { metadata, status } = run;
  if (status === undefined || !isTerminal(status.phase)) return undefined;

  const report: StepReport = stepRunners[step.work.kind]?.report(context, step.work, run) ?? {
    outputs: status.outputs ?? {},
  };
  const delayMs = resultDelayMs(run, now);
  const delay = delayMs !== undefined && { delayMs };
  if (status.phase === "Succeeded" && report.skipped)
    return { type: "CHILD_SKIPPED", message: whySkipped(step), ...delay, now };

  const { warnings = [] } = report;
  const hasWarnings = warnings.length > 0 && budgetOf(context).fits(bytesOf(warnings));
  const budget = budgetOf(context).minus(hasWarnings ? bytesOf(warnings) : 0);
  const outputs = status.outputs && report.outputs;
  const completionTime = delay ? status.endTime : status.completionTime;
  const end: RunEnd = {
    now,
    ...delay,
    ...(hasWarnings && { warnings }),
    ...(status.exitCode !== undefined && { exitCode: status.exitCode }),
    ...(status.attempt !== undefined && { attempt: status.attempt }),
    ...(status.startTime !== undefined && { startTime: status.startTime }),
    ...(completionTime !== undefined && { completionTime }),
  };
  const failed = (reason: FailureReason, details: FailureDetails): RunResult => {
    const continued = report.continued || continuesOnError(context);
    return { type: "CHILD_FAILED", reason, ...(continued && { continued }), ...end, ...details };
  };

  if (status.phase !== "Succeeded") {
    const message = runMessage(context, run) ?? `Run ${metadata.name} ended as ${status.phase}`;
    if (status.phase === "Cancelled") {
      const requester = isCancelledByOthers(run) && { byOthers: true };
      return { type: "CHILD_CANCELLED", ...requester, ...end, ...detailsOf(budget, run, message, outputs) };
    }

    // A failed Run always has one of these reasons, unless its status was written manually.
    const reason = (status.reason ?? "AttemptLost") as FailureReason;
    return failed(reason, detailsOf(budget, run, report.error ?? message, outputs));
  }

  if (report.sourceError !== undefined) return failed("SourceFailed", { message: budget.clip(report.sourceError) });
  if (report.artifactError !== undefined)
    return failed("ArtifactInvalid", { message: budget.clip(report.artifactError) });
  if (!budget.fits(bytesOf([outputs, status.artifactRefs]))) {
    const message = `the outputs and artifacts of Run ${metadata.name} would exceed the size limit of the WorkflowRun's status`;
    return failed("OutputsTooLarge", { message });
  }

  const artifacts = artifactCount(context.jobStatus, run);
  if (artifacts > maxJobArtifacts) {
    const message = `after Run ${metadata.name}, the job would have ${artifacts} distinct artifacts, but the limit is ${maxJobArtifacts}; store a directory as one artifact, or split the job`;
    return failed("ArtifactInvalid", { message, ...(outputs && { outputs }) });
  }

  return { type: "CHILD_SUCCEEDED", ...(outputs && { outputs }), ...end };
}

const isCancelledByOthers = ({ metadata, spec }: Run): boolean =>
  spec.termination !== undefined && metadata.annotations?.[annotations.cancelledByOwner] !== "true";

export const runMessage = (context: StepContext, run: Run): string | undefined =>
  messageOf(run, ifOwned(workspaceOf(context))?.status?.boundPod);

function whySkipped({ work, if: condition }: StepPlan): string {
  return work.kind === "github" && work.step.phase === "main" ? notMet(condition) : "the action had nothing to do";
}

type FailureReason = Exclude<RunFailureReason, "Cancelled">;

interface FailureDetails {
  readonly outputs?: Record<string, string>;
  readonly message: string;
}

/**
 * Fits the details of an unsuccessful Run into the status. Outputs that are too large change the message, but not the
 * reason.
 */
function detailsOf(budget: Budget, run: Run, fullMessage: string, outputs: FailureDetails["outputs"]): FailureDetails {
  const message = budget.clip(fullMessage);
  if (outputs === undefined) return { message };
  if (outputsFit(budget.minus(Math.max(0, bytesOf(message) - shortMessage)), outputs)) return { outputs, message };
  return {
    message: `${message}; the outputs of Run ${run.metadata.name} would exceed the size limit of the WorkflowRun's status`,
  };
}

/** Returns how many artifacts the job would have after adding a Run's artifacts. An existing name is replaced. */
function artifactCount(job: JobStatus, run: Run): number {
  const names = (run.status?.artifactRefs ?? []).map(({ name }) => name);
  return new Set([...Object.keys(job.artifacts ?? {}), ...names]).size;
}
