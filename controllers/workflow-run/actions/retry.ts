import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { step } from "#machines/lib/settle.ts";
import { workflowRunMachine, workflowRunStatus } from "#machines/workflow-run.ts";
import { formatErrors, listOf } from "#workflows/field-error.ts";
import { outputsUseInputs } from "#workflows/input-use.ts";
import { parseNodeFieldSelector } from "#workflows/node-field-selector.ts";
import { instanceKeys, missingArtifact, type Rerun, retrySet } from "#workflows/retry-set.ts";
import { type Override, overrideInputs } from "#workflows/run-inputs.ts";
import { runValues } from "#workflows/values.ts";
import { bytesOf } from "../budget.ts";
import { ownerOf } from "../family.ts";
import { reopenJobs } from "./reopen.ts";
import { type ApplyContext, refuse, type Verdict } from "./verdict.ts";

/** Retry: restarts a run that has ended, with a new attempt for every job that still has work to do. */
export function retry(action: WorkflowAction, context: ApplyContext): Verdict {
  const { plan, snapshot: before, runUids, now } = context;
  const { name } = context.run.metadata;
  const parent = ownerOf(context.run)?.name;
  if (parent !== undefined) {
    return refuse(
      "NothingToRetry",
      `WorkflowRun ${name} was started by a job of WorkflowRun ${parent}; retry the parent instead`,
    );
  }
  if (!before.hasTag("terminal")) {
    return refuse("WorkflowNotCompleted", `WorkflowRun ${name} has not ended; wait for it to finish, or stop it first`);
  }
  const { nodeFieldSelector = "", restartSuccessful = false, inputs = {} } = action.spec.retry ?? {};
  if (before.value === "Succeeded" && !(restartSuccessful && nodeFieldSelector !== "")) {
    const message = `WorkflowRun ${name} has succeeded; to rerun jobs, set restartSuccessful and nodeFieldSelector`;
    return refuse("NothingToRetry", message);
  }
  const { jobs } = before.context.status;
  if (jobs === undefined)
    return refuse("NothingToRetry", `WorkflowRun ${name} never started; create a new WorkflowRun`);
  if (plan === undefined) {
    return refuse(
      "NothingToRetry",
      `the saved copy of the Workflow for WorkflowRun ${name} no longer exists; create a new WorkflowRun`,
    );
  }
  const parsed = nodeFieldSelector === "" ? undefined : parseNodeFieldSelector(nodeFieldSelector);
  if (parsed?.ok === false) return refuse("InvalidNodeFieldSelector", parsed.message);
  const run: WorkflowRun = { ...context.run, status: workflowRunStatus(before) };
  const override = overrideInputs(plan.inputs, run, inputs, "spec.retry.inputs");
  if (!override.ok) return refuse("InvalidInputs", formatErrors(override.errors));
  const isOther = override.changed.size > 0;
  const chosen = retrySet(plan, jobs, {
    ...(parsed && { selector: parsed.selector }),
    restartSuccessful,
    ...(isOther && { override: { changed: override.changed, values: nextValues(run, override) } }),
  });
  if (!chosen.ok) return refuse("InvalidInputs", chosen.message);
  const { set } = chosen;
  // Run outputs that use the new value justify another attempt, even though no job runs.
  const isNothing = set.size === 0 && !(isOther && outputsUseInputs(plan, override.changed));
  if (isNothing) return refuse("NothingToRetry", whyNothing(name, nodeFieldSelector, restartSuccessful));
  const missing = missingArtifact(plan, jobs, set, runUids);
  if (missing !== undefined) return refuse("ArtifactMissing", missing);
  const runAttempt = (run.status?.attempt ?? 1) + 1;
  const next = reopenJobs(jobs, set, runAttempt, now);
  const given = isOther ? { inputs: { ...override.given } } : {};
  const grows = bytesOf({ ...given, next }) - bytesOf(jobs);
  if (isOther && grows > 0 && !context.reserveBytes(grows)) {
    const message = `these inputs would make the status of WorkflowRun ${name} too large; pass long values as artifacts, or use fewer matrix instances`;
    return refuse("InvalidInputs", message);
  }
  const { suspend, shutdown } = run.spec;
  const asSpec = { ...(suspend && { suspend }), ...(shutdown && { shutdown }) };
  const { snapshot, taken } = step(workflowRunMachine, before, { type: "RETRY", jobs: next, ...given, ...asSpec, now });
  return {
    outcome: "Succeeded",
    snapshot,
    taken,
    message: `WorkflowRun ${name} was restarted: ${whatRuns(jobs, set)}`,
  };
}

function whyNothing(name: string, selector: string, restartSuccessful: boolean): string {
  if (selector === "") {
    const advice = "to rerun some of them, set restartSuccessful and nodeFieldSelector";
    return `every job of WorkflowRun ${name} succeeded or does not need to run; ${advice}`;
  }
  if (restartSuccessful) return `the selector ${selector} matches no job of WorkflowRun ${name}`;
  const hint = "set restartSuccessful to include jobs that succeeded";
  return `the selector ${selector} matches no job of WorkflowRun ${name} that failed, was cancelled or never ran; ${hint}`;
}

/** Returns the values that expressions see in the new attempt. */
function nextValues(run: WorkflowRun, { values }: Override & { ok: true }) {
  const status = { phase: "Running" as const, ...run.status, attempt: (run.status?.attempt ?? 1) + 1 };
  return runValues({ ...run, status }, values);
}

function whatRuns(jobs: Readonly<Record<string, JobStatus>>, set: ReadonlyMap<string, Rerun>): string {
  let count = 0;
  const gone: string[] = [];
  for (const [id, rerun] of set) {
    if (rerun === "all") {
      count += 1;
      continue;
    }
    count += rerun.filter(({ runs }) => runs).length;
    const stay = new Set(rerun.map(({ from }) => from));
    gone.push(...instanceKeys(jobs, id).filter((key) => !stay.has(key)));
  }
  const again = count === 1 ? "1 job will run again" : `${count === 0 ? "no" : count} jobs will run again`;
  return gone.length === 0 ? again : `${again}; no longer in the matrix: ${listOf(gone)}`;
}
