import { parseDuration } from "#api/duration.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { hasCleanupJobs, workflowRunEvent } from "#machines/derive.ts";
import type { WorkflowRunEvent } from "#machines/workflow-run.ts";
import { evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { formatErrors } from "#workflows/field-error.ts";
import { evaluateOutputs, knownOutputs } from "#workflows/outputs.ts";
import { jobValues } from "#workflows/values.ts";
import { isNeededBy, jobIn } from "./family.ts";
import { valuesOf } from "./job-context.ts";
import type { Seen } from "./seen.ts";

/** Returns the next event for a WorkflowRun, given the job statuses in `status`. */
export function observeRun(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  const event = observePhase(seen, status, now);
  return event && withOutputs(event, seen, status);
}

/** Adds the run's available outputs to an event that may end the run unsuccessfully. */
export function withOutputs(
  event: WorkflowRunEvent,
  seen: Seen,
  { jobs }: Pick<WorkflowRunStatus, "jobs">,
): WorkflowRunEvent {
  const { type } = event;
  const { source } = seen;
  const mayEnd = type === "JOB_FAILED" || type === "JOBS_ENDED" || type === "TERMINATE" || type === "TIME_OUT";
  if (!mayEnd || jobs === undefined || source.kind !== "plan" || !source.compiled.ok) return event;
  const { outputs, order } = source.compiled.plan;
  const values = valuesOf(seen);
  return { ...event, outputs: knownOutputs(outputs, { ...values, jobs: jobValues(order, jobs, values) }) };
}

function observePhase(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  switch (status.phase) {
    case "Pending":
      // A run that has not started has nothing to clean up.
      return observeParent(seen, now, "at once") ?? observePending(seen, now);
    case "Running":
    case "Suspended":
      return observeSum(seen, status, now) ?? observeEnding(seen, status, now) ?? observeWorkspaces(seen, status, now);
    default:
      return (
        observeSum(seen, status, now) ??
        observeEnding(seen, status, now) ??
        (hasCleanupJobs(status) ? observeWorkspaces(seen, status, now) : undefined)
      );
  }
}

/** Returns the event that ends a started run or its cleanup for a cause other than a WorkflowAction on that run. */
export function observeEnding(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  const continues = status.phase === "Running" || status.phase === "Suspended";
  return (
    (continues ? observeParent(seen, now) : observeTermination(seen, status, now)) ?? observeTimeout(seen, status, now)
  );
}

function observeSum({ run, source }: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  const event = workflowRunEvent(status, now);
  if (event?.type !== "JOBS_SUCCEEDED" || source.kind !== "plan" || !source.compiled.ok) return event;
  const { plan } = source.compiled;
  const values = valuesOf({ run, source });
  const result = evaluateOutputs(plan.outputs, { ...values, jobs: jobValues(plan.order, status.jobs, values) });
  if (result.ok) return { ...event, outputs: result.outputs };
  return { type: "OUTPUTS_FAILED", reason: result.reason, message: result.message, now };
}

/** A child run ends in the same way as its parent. If the parent cleans up, so does the child. */
function observeParent({ parent, run }: Seen, now: number, haste?: "at once"): WorkflowRunEvent | undefined {
  if (parent === undefined || isNeededBy(parent, run)) return undefined;
  const job = jobIn(parent, run);
  const message = `WorkflowRun ${parent.metadata.name} no longer needs it: ${job?.message ?? "the calling job has ended"}`;
  const isHurried = haste !== undefined || parent.status?.shutdown === "Terminate";
  if (isHurried || job?.phase !== "Stopping") return { type: "TERMINATE", message, now };
  return { type: parent.status?.reason === "TimedOut" ? "TIME_OUT" : "STOP", message, now };
}

/** A run that is already ending cleans up no longer than its parent does. */
function observeTermination(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  if (status.phase !== "Stopping" || status.shutdown === "Terminate") return undefined;
  const event = observeParent(seen, now);
  return event?.type === "TERMINATE" || (event?.type === "TIME_OUT" && hasCleanupJobs(status)) ? event : undefined;
}

function observePending({ run, source }: Seen, now: number): WorkflowRunEvent | undefined {
  switch (source.kind) {
    case "missing":
      return { type: "INVALID", reason: "WorkflowNotFound", message: `there is no Workflow ${source.workflow}`, now };
    case "collision": {
      const message = `a ControllerRevision named ${source.name} already exists and has a different owner; delete it`;
      return { type: "INVALID", reason: "NameCollision", message, now };
    }
    case "unfrozen":
      return { type: "FREEZE", name: source.name };
    case "plan": {
      const { compiled, snapshotRef } = source;
      if (!compiled.ok)
        return { type: "INVALID", reason: "InvalidWorkflow", message: formatErrors(compiled.errors), now };
      const { order: jobs, runName } = compiled.plan;
      const name = runName && evaluateTemplate(runName, { ...valuesOf({ run, source }) });
      if (name?.ok === false)
        return { type: "INVALID", reason: "InvalidWorkflow", message: `run-name: ${name.message}`, now };
      return {
        type: "START",
        jobs,
        ...(name && { displayName: name.value }),
        ...(snapshotRef === undefined ? {} : { snapshotRef }),
        now,
      };
    }
    case "unavailable":
    case "over":
      return undefined;
    default:
      return source satisfies never;
  }
}

/** Returns when the run times out. Returns undefined if it has no timeout, or if there is nothing left to end. */
export function timeoutDeadline({ run }: Seen, status: WorkflowRunStatus): number | undefined {
  const timeout = parseDuration(run.spec.timeout);
  const start = parseTime(status.startTime);
  const { phase } = status;
  const counts = phase === "Running" || phase === "Suspended" || (phase === "Stopping" && hasCleanupJobs(status));
  return !counts || timeout === undefined || start === undefined ? undefined : start + timeout;
}

function observeTimeout(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  const deadline = timeoutDeadline(seen, status);
  if (deadline === undefined || now < deadline) return undefined;
  return { type: "TIME_OUT", message: `the run took longer than ${seen.run.spec.timeout}`, now };
}

/** Reports whether jobs are waiting for their workspaces. The status never names the Pod. */
function observeWorkspaces(seen: Seen, status: WorkflowRunStatus, now: number): WorkflowRunEvent | undefined {
  const waits: string[] = [];
  for (const found of seen.workspaces.values()) {
    if (found.kind !== "owned") continue;
    const { phase = "Pending", reason, message } = found.object.status ?? {};
    const job = found.object.metadata.labels?.["workflows.kruntimes.io/job"];
    const jobPhase = status.jobs?.[job ?? ""]?.phase;
    if (phase === "Pending" && reason !== undefined && (jobPhase === "Running" || jobPhase === "Queued")) {
      waits.push(`job ${job} is waiting for a workspace: ${message ?? reason}`);
    }
  }
  if (waits.length === 0) {
    const waited = status.conditions?.some(({ type, status: holds }) => type === "WorkspaceReady" && holds === "False");
    return waited ? { type: "WORKSPACE_READY", now } : undefined;
  }
  const message = waits.sort().join("; ");
  const isRecorded = status.conditions?.some(
    (each) => each.type === "WorkspaceReady" && each.status === "False" && each.message === message,
  );
  return isRecorded ? undefined : { type: "WORKSPACE_WAITS", message, now };
}
