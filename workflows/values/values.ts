import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { wasReplaced } from "#machines/work/derive.ts";
import { failureCauseOf } from "#machines/workflow-run/status.ts";
import { scheduleValues } from "../expressions/contexts.ts";
import type { ContextValues } from "../expressions/evaluate.ts";
import type { Progress } from "../expressions/functions.ts";
import type { JobPlan, RunValues, StrategyPlan, WorkflowPlan } from "../plan.ts";
import { originalUidOf } from "../runs/restored-run.ts";

type Jobs = Readonly<Record<string, JobStatus>> | undefined;

/** How a job or step ended, in GitHub's terms. */
export type Result = "success" | "failure" | "cancelled" | "skipped";

/** Returns the `outcome` of a job or step, before `continue-on-error` is applied, or undefined if it has not ended. */
export function outcomeOf({ phase }: Pick<JobStatus | StepStatus, "phase">): Result | undefined {
  switch (phase) {
    case "Succeeded":
      return "success";
    case "Failed":
      return "failure";
    case "Cancelled":
      return "cancelled";
    case "Skipped":
      return "skipped";
    default:
      return undefined;
  }
}

/**
 * Returns a job's `result` or a step's `conclusion`, which other jobs and steps act on. A failure with
 * `continue-on-error` does not count as a failure, and nor does a job that a user has skipped.
 */
export function resultOf(member: Pick<JobStatus | StepStatus, "phase" | "continued">): Result | undefined {
  const outcome = outcomeOf(member);
  return member.continued === true && (outcome === "failure" || outcome === "skipped") ? "success" : outcome;
}

/** Summarizes the outcomes of a job's direct and indirect dependencies, as GitHub does. */
export function progressOfNeeds(job: JobPlan, jobs: Jobs, isEnding: boolean): Progress {
  const results = job.ancestors.map((id) => {
    const status = memberOf(jobs, id);
    return status && resultOf(status);
  });
  return {
    success: results.every((result) => result === "success") && !isEnding,
    failure: results.includes("failure"),
    cancelled: isEnding,
  };
}

/**
 * Whether a newer member of a concurrency group has cancelled one of a job's direct or indirect dependencies. GitHub
 * has no rule for such jobs.
 */
export const followsReplacedJob = ({ ancestors, github }: JobPlan, jobs: Jobs): boolean =>
  github === undefined && ancestors.some((id) => wasReplaced(memberOf(jobs, id)));

/** Returns the statuses as the conditions of a run that started before 0.7.0 expect them. */
export const withReplacedAsFailed = (jobs: NonNullable<Jobs>): NonNullable<Jobs> =>
  Object.fromEntries(
    Object.entries(jobs).map(([id, job]) => [id, wasReplaced(job) ? { ...job, phase: "Failed" } : job]),
  );

/** @param inputs from `inputValues` */
export function runValues(run: WorkflowRun, inputs: RunValues["inputs"], plan?: WorkflowPlan): RunValues {
  if (plan?.runValues) return plan.runValues(run, inputs);

  const { name, namespace = "" } = run.metadata;
  const uid = originalUidOf(run);
  const workflow = run.spec.workflowRef?.name ?? "";
  const { phase, attempt = 1, reason = "", message = "", commit = "" } = run.status ?? {};
  // In other phases, the reason describes a finished run or what the run is waiting for.
  const why = phase === "Stopping" ? { reason, message } : { reason: "", message: "" };
  return {
    inputs,
    run: { name, uid, namespace, workflow, attempt, commit, ...why, ...scheduleValues(run.spec.scheduledTime) },
  };
}

/**
 * Adds the reason why the run fails, or will fail, to the `run` context. It is rarely used, so the jobs are scanned
 * lazily.
 */
function withFailure(run: RunValues["run"], jobs: Jobs): RunValues["run"] {
  if (jobs === undefined || run.reason !== "") return run;
  return {
    ...run,
    get reason() {
      return failureCauseOf(jobs)?.reason ?? "";
    },
    get message() {
      return failureCauseOf(jobs)?.message ?? "";
    },
  };
}

/** The position of a job among the instances of its matrix. */
export interface Instance {
  /** Id of the job with the matrix. */
  readonly job: string;
  /** From 0. */
  readonly index: number;
  readonly total: number;
  readonly values: Readonly<Record<string, unknown>>;
}

/**
 * Returns the values for a job's own fields: the jobs that it needs and, for a matrix instance, its matrix values.
 *
 * @param jobs `status.jobs` of the WorkflowRun
 */
export function headValues(job: JobPlan, jobs: Jobs, run: RunValues, instance?: Instance): ContextValues {
  const needs = jobValues(job.needs, jobs, run);
  const baseContexts = { ...run, run: withFailure(run.run, jobs), needs, jobs: needs };
  if (instance === undefined)
    return job.github === undefined ? baseContexts : { ...baseContexts, strategy: withoutMatrix };

  const { failFast, maxParallel = instance.total } = limitsOf(job, run, baseContexts);
  const strategy = {
    "fail-fast": failFast,
    "job-index": instance.index,
    "job-total": instance.total,
    "max-parallel": maxParallel,
  };
  return { ...baseContexts, matrix: instance.values, strategy };
}

/** Returns a job's `fail-fast` and `max-parallel`. */
export const limitsOf = (job: JobPlan, { dialect }: RunValues, contexts: ContextValues): Omit<StrategyPlan, "matrix"> =>
  dialect?.limits(job, contexts) ?? job.strategy ?? { failFast: true };

/** The `strategy` context of a GitHub job that has no matrix. */
const withoutMatrix = { "fail-fast": true, "job-index": 0, "job-total": 1, "max-parallel": 1 };

/** Returns the results and outputs of finished jobs. */
export function jobValues(
  ids: readonly string[],
  jobs: Jobs,
  { dialect }: RunValues,
): Readonly<Record<string, unknown>> {
  const members = ids.flatMap((id) => {
    const status = memberOf(jobs, id);
    // In stored data from before 0.7.0, a job that was replaced while it waited is Failed.
    const isCancelled = dialect !== undefined && status?.reason === "Superseded";
    const result = isCancelled ? "cancelled" : status && resultOf(status);
    if (result === undefined) return [];

    const value = { outputs: status?.outputs ?? {}, result };
    // These members are not enumerable, so `toJSON(needs)` omits them.
    if (dialect === undefined) {
      Object.defineProperties(value, {
        // An outcome other than success makes missing outputs empty, as it does for a step.
        outcome: { get: () => (mayLackOutputs(jobs, id) ? "failure" : result) },
        instances: { get: () => instanceStatuses(jobs, id).map(instanceValues) },
      });
    }

    return [[dialect?.idOf(id) ?? id, value] as const];
  });
  return Object.fromEntries(members);
}

/** Returns the instances of a job in the order of its matrix. */
export const instanceStatuses = (jobs: Jobs, id: string): JobStatus[] =>
  Array.from(
    { length: memberOf(jobs, id)?.instances ?? 0 },
    (_, index) => memberOf(jobs, `${id}.${index}`) ?? { phase: "Waiting" },
  );

const instanceValues = (status: JobStatus) => ({
  matrix: status.matrix ?? {},
  outputs: status.outputs ?? {},
  result: resultOf(status),
  outcome: outcomeOf(status),
});

/** Reports whether a job has an empty matrix, or the job or one of its instances failed with `continue-on-error`. */
function mayLackOutputs(jobs: Jobs, id: string): boolean {
  const { continued = false, reason } = memberOf(jobs, id) ?? {};
  return continued || reason === "MatrixEmpty" || instanceStatuses(jobs, id).some((instance) => instance.continued);
}

/** Returns the values that a step can use from the finished steps before it. */
export function stepsValues(steps: readonly StepStatus[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    steps
      .filter(({ phase }) => hasEnded(phase))
      .map((step) => [
        step.name,
        { outputs: step.outputs ?? {}, outcome: outcomeOf(step), conclusion: resultOf(step) },
      ]),
  );
}

/** Returns an own member of a map from the API. Ids may collide with inherited names such as `constructor`. */
export function memberOf<T>(map: Readonly<Record<string, T>> | undefined, id: string): T | undefined {
  return map !== undefined && Object.hasOwn(map, id) ? map[id] : undefined;
}
