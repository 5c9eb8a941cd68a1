import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { requestOnceReady, type StopRequest } from "#machines/job/cancel.ts";
import { jobMatrixMachine, restoreJobMatrix } from "#machines/job-matrix/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { sumOfJobs } from "#machines/work/derive.ts";
import { instancesOf } from "#workflows/matrix.ts";
import type { StrategyPlan } from "#workflows/plan.ts";
import { stepCount, stepLimitError } from "#workflows/run-size.ts";
import { limitsOf, memberOf } from "#workflows/values.ts";
import { bytesOf, jobBytes, stepBytes } from "../status/budget.ts";
import { once } from "../step/scope.ts";
import { headOf } from "./context.ts";
import { instancesIn, stillFormer } from "./instances.ts";
import {
  type JobSeen,
  needsObservers,
  observeIf,
  observeStartError,
  type StartError,
  whyLeftOut,
} from "./observe-start.ts";

export interface MatrixSeen extends Pick<JobSeen, "context" | "ending" | "budget"> {
  readonly matrix: () => ReturnType<typeof instancesOf>;
}

export function matrixSeen(seen: Omit<MatrixSeen, "matrix">, { matrix }: StrategyPlan): MatrixSeen {
  return { ...seen, matrix: once(() => instancesOf(seen.context.job.id, matrix, headOf(seen.context))) };
}

export const jobMatrixObservers: Observers<typeof jobMatrixMachine, MatrixSeen> = {
  ...needsObservers,
  IF_EVALUATED: (seen) => observeIf(seen.context, () => whyAllLeftOut(seen)),
  CANNOT_START: (seen) => observeStartError(seen.context, () => matrixError(seen)),
  MATRIX_RESOLVED({ matrix, context: { now } }, { former }) {
    const known = matrix();
    if (!known.ok) return undefined;
    return { instances: known.instances.length, ...(former && { former: stillFormer(former, known.instances) }), now };
  },
  INSTANCES_SEEN({ context, ending, budget }, status) {
    const { job, jobs, values, seen, now } = context;
    const instances = instancesIn(jobs, job.id, status.instances ?? 0);
    // The instances are listed only after the transition that determines their number.
    if (instances.length === 0) return undefined;
    const all = instances.map(([, instance]) => instance);
    const outputs = sumOfJobs(all) === "Open" ? undefined : mergedOutputs(all);
    const request = requestOnceReady(ending);
    return {
      instances,
      failFast: limitsOf(job, values, headOf(context)).failFast,
      runAttempt: seen.run.status?.attempt,
      ...(outputs && budget.takeOutputs(outputs) && { outputs }),
      ...(request && { ending: { reason: request.reason, message: request.message } }),
      now,
    };
  },
};

/** Sends a matrix job's events to its statechart. */
export const settleMatrix = (seen: MatrixSeen) =>
  settle({
    machine: jobMatrixMachine,
    snapshot: restoreJobMatrix(memberOf(seen.context.jobs, seen.context.job.id)),
    observe: (snapshot) => nextEvent(jobMatrixMachine, snapshot, jobMatrixObservers, seen),
  });

/** Returns the request that the statechart of a matrix job sends to its unfinished instances. */
export const requestToInstances = (seen: MatrixSeen): StopRequest | undefined => settleMatrix(seen).effects[0]?.request;

function whyAllLeftOut({ context, matrix }: MatrixSeen): string | undefined {
  const known = matrix();
  if (!known.ok) return undefined;
  const total = known.instances.length;
  const leftOut = known.instances.map(({ index, values }) =>
    whyLeftOut({ ...context, instance: { job: context.job.id, index, total, values } }),
  );
  return leftOut.includes(undefined) ? undefined : leftOut[0];
}

function matrixError({ context, matrix, budget }: MatrixSeen): StartError | undefined {
  const { job, jobs, plan } = context;
  const known = matrix();
  if (!known.ok) {
    return {
      reason: "ExpressionFailed",
      message: `${["matrix", ...known.path].join(".")}: ${known.message}; ${known.advice}`,
    };
  }
  const { instances } = known;
  const tooMany = stepLimitError(plan, { ...context.values }, (id) =>
    id === job.id ? instances.length : memberOf(jobs, id)?.instances,
  );
  if (tooMany !== undefined) return { reason: "StatusTooLarge", message: tooMany.message };
  // Reserve space for all instances at once, because a matrix is useless if some instances cannot be listed.
  const values = instances.reduce((sum, each) => sum + bytesOf(each.values), 0);
  if (budget.take(values + instances.length * (jobBytes + stepBytes * stepCount(job)))) return undefined;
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
