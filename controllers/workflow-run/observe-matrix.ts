import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { isBad, sumOfJobs } from "#machines/derive.ts";
import { instanceFailedReasons, type JobMatrixEvent } from "#machines/job-matrix.ts";
import { notSucceeded } from "#machines/lib/text.ts";
import { instancesOf } from "#workflows/matrix.ts";
import type { StrategyPlan } from "#workflows/plan.ts";
import { type Budget, bytesOf, jobBytes, outputsTooLarge, stepBytes, stepCount } from "./budget.ts";
import { continuedMarker } from "./failure.ts";
import { stillFormer } from "./instances.ts";
import { headOf, type JobContext } from "./job-context.ts";
import { type Ending, type JobPassContext, observeNeeds, whyLeftOut } from "./observe-needs.ts";

/**
 * Returns the next event for a matrix job.
 *
 * @param instances its instances with their IDs, once they are listed
 */
export function observeMatrix(
  context: JobContext,
  strategy: StrategyPlan,
  job: JobStatus,
  instances: readonly (readonly [id: string, status: JobStatus])[],
  { ending, budget }: Pick<JobPassContext, "ending" | "budget">,
): JobMatrixEvent | undefined {
  switch (job.phase) {
    case "Waiting":
      return observeWaiting(context, strategy, job, ending, budget);
    case "Running":
      return observeInstances(instances, ending, budget, context.now);
    default:
      return undefined;
  }
}

function observeWaiting(
  context: JobContext,
  strategy: StrategyPlan,
  status: JobStatus,
  ending: Ending | undefined,
  budget: Budget,
): JobMatrixEvent | undefined {
  const { job, now } = context;
  const needs = observeNeeds(context, ending);
  if (needs === "wait") return undefined;
  if (needs !== "ready") return needs.type === "SKIP" ? needs : { ...needs, ...continuedMarker(context) };
  const known = instancesOf(job.id, strategy.matrix, headOf(context));
  if (!known.ok) {
    const fieldPath = ["matrix", ...known.path].join(".");
    const message = `${fieldPath}: ${known.message}; ${known.advice}`;
    return { type: "CANNOT_START", reason: "ExpressionFailed", message, ...continuedMarker(context), now };
  }
  const { instances } = known;
  const leftOut = instances.map(({ index, values }) =>
    whyLeftOut({ ...context, instance: { job: job.id, index, total: instances.length, values } }),
  );
  const [message] = leftOut;
  if (message !== undefined && !leftOut.includes(undefined)) return { type: "SKIP", reason: "LeftOut", message, now };
  // Reserve space for all instances at once, because a matrix is useless if some instances cannot be listed.
  const values = instances.reduce((sum, each) => sum + bytesOf(each.values), 0);
  const size = values + instances.length * (jobBytes + stepBytes * stepCount(job));
  if (!budget.take(size)) {
    const message = `${instances.length} instances with ${stepCount(job)} steps each would exceed the size limit of the WorkflowRun's status`;
    return { type: "CANNOT_START", reason: "StatusTooLarge", message, ...continuedMarker(context), now };
  }
  const former = status.former && { former: stillFormer(status.former, instances) };
  return { type: "EXPAND", instances: instances.length, ...former, now };
}

function observeInstances(
  instances: readonly (readonly [id: string, status: JobStatus])[],
  ending: Ending | undefined,
  budget: Budget,
  now: number,
): JobMatrixEvent | undefined {
  const all = instances.map(([, status]) => status);
  if (sumOfJobs(all) === "Open") return undefined;
  const outputs = mergedOutputs(all);
  const fits = budget.takeOutputs(outputs);
  const failed = firstFailed(instances);
  if (failed !== undefined) {
    const [id, { reason, message }] = failed;
    return {
      type: "INSTANCE_FAILED",
      reason: instanceFailedReasons.find((each) => each === reason) ?? "JobFailed",
      message: notSucceeded(`job ${id}`, { reason, message }),
      ...(fits && { outputs }),
      now,
    };
  }
  if (ending !== undefined && all.some(({ phase }) => phase === "Cancelled" || phase === "Skipped")) {
    return { type: "INSTANCES_CANCELLED", ...ending, ...(fits && { outputs }), now };
  }
  if (fits) return { type: "INSTANCES_SUCCEEDED", outputs, now };
  return { type: "INSTANCE_FAILED", reason: "StatusTooLarge", message: outputsTooLarge.message, now };
}

/** Returns the instance that failed first. */
function firstFailed(
  instances: readonly (readonly [id: string, status: JobStatus])[],
): readonly [string, JobStatus] | undefined {
  const when = (job: JobStatus) => parseTime(job.completionTime) ?? Number.POSITIVE_INFINITY;
  return instances
    .filter(([, status]) => (status.phase === "Failed" || status.reason === "Superseded") && isBad(status))
    .toSorted(([, a], [, b]) => when(a) - when(b))[0];
}

/** Merges the outputs of the instances. For each name, the last non-empty value in matrix order wins. */
function mergedOutputs(instances: readonly JobStatus[]): Record<string, string> {
  const merged: Record<string, string> = {};
  for (const { outputs = {} } of instances) {
    for (const [name, value] of Object.entries(outputs))
      if (value !== "" || merged[name] === undefined) merged[name] = value;
  }
  return merged;
}
