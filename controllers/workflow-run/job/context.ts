import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { ConcurrencyStatus, JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { StopRequest } from "#machines/job/cancel.ts";
import { newJob } from "#machines/job/machine.ts";
import type { Slots } from "#machines/job/start.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import { fetchedFor } from "#workflows/git/fetched.ts";
import { planOf } from "#workflows/matrix/matrix.ts";
import type { JobPlan, RunValues, WorkflowPlan } from "#workflows/plan.ts";
import { type StoredSource, sourceOf } from "#workflows/reuse/compare-job.ts";
import { type Budget, growthOf, statusBudget } from "#workflows/runs/status-budget.ts";
import { type EnvResult, evaluateEnv } from "#workflows/values/env.ts";
import { headValues, type Instance, memberOf } from "#workflows/values/values.ts";
import { planIn, type RunContext, valuesOf } from "../run/context.ts";
import type { Backlog } from "./backlog.ts";

export type Jobs = Readonly<Record<string, JobStatus>>;

/** Why the whole run must end, while it is stopping. */
export interface RunStop extends StopRequest {
  /** Jobs that check how other jobs ended (`if: always()`, `if: cancelled()`) still run. */
  readonly hasCleanupJobs?: true;
  /** When the run timed out, in milliseconds since the epoch. */
  readonly timedOutAt?: number | undefined;
}

/** The inputs for decisions about one job or matrix instance. */
export interface JobContext extends RunContext {
  readonly plan: WorkflowPlan;
  readonly values: RunValues;
  /** The files of the Git source, once the run has a commit. */
  readonly gitArtifact?: ArtifactRef | undefined;
  /** The plan of a run that reuses an earlier run, with the changes of this reconcile. */
  readonly reuse?: ReuseStatus | undefined;
  /** The files with which such a run compares the earlier run's files, once they are known. */
  readonly currentSource?: StoredSource | undefined;
  /** All jobs, before this job advances. Producers advance before consumers. */
  readonly jobs: Jobs;
  /** The space in the status before this job advances. {@link budgetOf} also counts the job's own changes. */
  readonly runBudget: Budget;
  readonly runStop?: RunStop | undefined;
  /** The run or one of its ancestors is suspended, so nothing new may start. */
  readonly isSuspended: boolean;
  /** The run begins to stop later in this reconcile, so nothing new may start. */
  readonly isRunAboutToEnd: boolean;
  readonly backlog?: Backlog;

  /** For a matrix instance, this is the plan of its job with the instance's ID. */
  readonly job: JobPlan;
  /** The job's status, with the changes that this reconcile has made so far. */
  readonly jobStatus: JobStatus;
  readonly instance?: Instance | undefined;
  /** Why the instance must end, if its matrix fails fast. */
  readonly matrixStop?: StopRequest | undefined;
  readonly membership?: ConcurrencyStatus | undefined;
  /** The slots that count against `spec.parallelism`, and against the `max-parallel` of the instance's matrix. */
  readonly slots: Pick<Slots, "jobs" | "instances">;
}

/** Returns the part of the context that all jobs of a run share. */
export function sharedContext(context: RunContext, plan: WorkflowPlan, status: WorkflowRunStatus, runStop?: RunStop) {
  const { run, graph, heldBy } = context;
  const fetch = plan.source?.fetch;
  // Jobs must see `run.reason` and `run.commit` even if this reconcile has set them.
  const values = valuesOf({ run: runStop || fetch ? { ...run, status } : run, graph });
  return {
    ...context,
    plan,
    values,
    gitArtifact: status.commit ? fetchedFor(status.gitSources, fetch, values)?.artifact : undefined,
    reuse: status.reuse,
    currentSource: status.reuse && sourceOf({ run: { ...run, status }, plan, inputs: values.inputs }),
    jobs: status.jobs ?? {},
    runBudget: statusBudget(run),
    runStop,
    // A stopping run does not wait. Shutdown overrides suspension, including the suspension of an ancestor.
    isSuspended: status.phase !== "Stopping" && (status.phase === "Suspended" || heldBy !== undefined),
    isRunAboutToEnd: false,
    slots: { jobs: { running: 0 } },
  };
}

/** Returns the fields of the context that identify a job, or its matrix instance with the given ID. */
export function selectJob(jobs: Jobs, job: JobPlan, id = job.id): Pick<JobContext, "job" | "jobStatus" | "instance"> {
  const jobStatus = memberOf(jobs, id) ?? newJob();
  if (id === job.id) return { job, jobStatus };

  const index = Number(id.slice(job.id.length + 1));
  const total = memberOf(jobs, job.id)?.instances ?? 0;
  const values = { ...(jobStatus.matrix as object | undefined) };
  return { job: { ...job, id }, jobStatus, instance: { job: job.id, index, total, values } };
}

/** Returns the context of a job as it is stored, or undefined if the job does not exist. */
export function storedJobContext(context: RunContext, id: string): JobContext | undefined {
  const plan = planIn(context.graph);
  const status = context.run.status;
  const job = plan && planOf(plan, id);
  return job && status && { ...sharedContext(context, plan, status), ...selectJob(status.jobs ?? {}, job, id) };
}

/** Returns the job as the API server has stored it. Only the children that this status names can exist. */
export const storedJob = ({ run, job }: JobContext): JobStatus | undefined => memberOf(run.status?.jobs, job.id);

/** Returns the space that is left in the status. */
export const budgetOf = ({ runBudget, jobs, job, jobStatus }: JobContext): Budget =>
  runBudget.minus(growthOf(memberOf(jobs, job.id), jobStatus));

/** Returns the values that the job's own fields can use. */
export function jobValuesOf({ job, jobs, values, instance }: JobContext): ContextValues {
  return headValues(job, jobs, values, instance);
}

/** Returns the timeout of the job, in milliseconds. */
export const jobTimeoutMs = (context: JobContext): number | undefined =>
  context.values.dialect?.timeoutMs(context.job, () => jobValuesOf(context)) ?? context.job.timeoutMs;

/** Returns the variables of the workflow and the job. */
export function envOf(context: JobContext): EnvResult {
  const outer = evaluateEnv(context.plan.env, { ...context.values });
  return outer.ok ? evaluateEnv(context.job.env, jobValuesOf(context), outer.env) : outer;
}
