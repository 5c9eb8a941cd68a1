import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { requestOnceReady } from "#machines/job/cancel.ts";
import type { jobMatrixMachine, MatrixStartReason } from "#machines/job-matrix/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { sumOfJobs } from "#machines/work/derive.ts";
import { instancesIn, remainingFormerInstances } from "#workflows/matrix/instances.ts";
import { instancesOf } from "#workflows/matrix/matrix.ts";
import { sizeLimitError, stepCount } from "#workflows/runs/run-size.ts";
import { bytesOf, jobBytes, outputsFit, stepBytes } from "#workflows/runs/status-budget.ts";
import { limitsOf, memberOf } from "#workflows/values/values.ts";
import { budgetOf, type JobContext, jobValuesOf } from "./context.ts";
import { needsObservers, observeIf, observeStartError, type StartError } from "./observe-start.ts";
import { cancelFacts } from "./observe-stop.ts";

/** Evaluates the matrix of a job. */
export function matrixOf(context: JobContext): ReturnType<typeof instancesOf> {
  const { id, strategy } = context.job;
  if (strategy === undefined) throw new RangeError(`job ${id} has no matrix`);
  return instancesOf(id, strategy.matrix, jobValuesOf(context));
}

export const jobMatrixObservers: Observers<typeof jobMatrixMachine, JobContext> = {
  ...needsObservers,
  IF_EVALUATED: (context) => observeIf(context, () => instanceContexts(context)),
  CANNOT_START: (context) => observeStartError(context, matrixError(context)),
  MATRIX_RESOLVED(context, { former }) {
    const { now } = context;
    const known = matrixOf(context);
    if (!known.ok) return undefined;
    return {
      instances: known.instances.length,
      ...(former && { former: remainingFormerInstances(former, known.instances) }),
      now,
    };
  },
  INSTANCES_SEEN(context, status) {
    const { job, jobs, values, now } = context;
    const instances = instancesIn(jobs, job.id, status.instances ?? 0);
    // The instances are listed only after the transition that determines their number.
    if (instances.length === 0) return undefined;

    const statuses = instances.map(([, instance]) => instance);
    const outputs = sumOfJobs(statuses) === "Open" ? undefined : mergedOutputs(statuses);
    const request = requestOnceReady(cancelFacts(context));
    return {
      instances,
      failFast: limitsOf(job, values, jobValuesOf(context)).failFast,
      runAttempt: context.run.status?.attempt,
      ...(outputs && outputsFit(budgetOf(context), outputs) && { outputs }),
      ...(request && { ending: { reason: request.reason, message: request.message } }),
      now,
    };
  },
};

function instanceContexts(context: JobContext): JobContext[] {
  const known = matrixOf(context);
  if (!known.ok) return [];

  const total = known.instances.length;
  return known.instances.map(({ index, values }) => ({
    ...context,
    instance: { job: context.job.id, index, total, values },
  }));
}

function matrixError(context: JobContext): StartError<MatrixStartReason> | undefined {
  const { job, jobs, plan } = context;
  const known = matrixOf(context);
  if (!known.ok) {
    return {
      reason: "ExpressionFailed",
      message: `${["matrix", ...known.path].join(".")}: ${known.message}; ${known.advice}`,
    };
  }

  const { instances } = known;
  const tooMany = sizeLimitError(plan, { ...context.values }, (id) =>
    id === job.id ? instances.length : memberOf(jobs, id)?.instances,
  );
  if (tooMany !== undefined) return { reason: tooMany.reason, message: tooMany.message };

  // Check the space for all instances at once, because a matrix is useless if some instances cannot be listed.
  const values = instances.reduce((sum, each) => sum + bytesOf(each.values), 0);
  if (context.runBudget.fits(values + instances.length * (jobBytes + stepBytes * stepCount(job)))) return undefined;

  const message = `${instances.length} instances with ${stepCount(job)} steps each would exceed the size limit of the WorkflowRun's status`;
  return { reason: "StatusTooLarge", message };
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
