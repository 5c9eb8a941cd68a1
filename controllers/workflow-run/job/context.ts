import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { ConcurrencyStatus, JobStatus } from "#api/kinds/workflow-run.ts";
import { isDedicated } from "#api/workspace-pod.ts";
import { type PassTime, passTime } from "#kube/pass-time.ts";
import type { JobFields } from "#machines/job/status.ts";
import { serviceCrash } from "#machines/persistent-workspace/status.ts";
import { childWorkspaceName } from "#workflows/child-workspace.ts";
import { type EnvResult, evaluateEnv } from "#workflows/env.ts";
import { type ContextValues, type Evaluated, evaluateTemplate } from "#workflows/expressions/evaluate.ts";
import { planOf } from "#workflows/matrix.ts";
import { chainOf, type JobContainer, type JobPlan, type RunValues, type WorkflowPlan } from "#workflows/plan.ts";
import { runtimeName } from "#workflows/runtime-name.ts";
import { headValues, type Instance, memberOf, runValues } from "#workflows/values.ts";
import type { Found, Seen } from "../run/observed-state.ts";

export type Jobs = Readonly<Record<string, JobStatus>>;

/** The inputs for decisions about one job. */
export interface JobContext extends PassTime {
  readonly seen: Seen;
  readonly plan: WorkflowPlan;
  /** For a matrix instance, this is the plan of its job with the instance's ID. */
  readonly job: JobPlan;
  readonly instance?: Instance;
  /** The job's membership in its concurrency group. */
  readonly membership?: ConcurrencyStatus;
  /** All jobs, with the changes that this pass has made so far. Producers come before consumers. */
  readonly jobs: Jobs;
  readonly values: RunValues;
  /** The run was stopped or has timed out, so anything that starts now is cleanup. */
  readonly isStopping: boolean;
  /** The run is ending immediately, without cleanup. */
  readonly isTerminating: boolean;
  /** Nothing new may start. */
  readonly isSuspended: boolean;
}

/**
 * Builds the context for decisions about a job or a matrix instance between two passes. Returns undefined if the job
 * does not exist.
 */
export function jobContext(seen: Seen, plan: WorkflowPlan, id: string, now: number): JobContext | undefined {
  const job = planOf(plan, id);
  const jobs = seen.run.status?.jobs ?? {};
  const values = valuesOf(seen);
  const idle = { isSuspended: false, isStopping: false, isTerminating: false, ...passTime(now) };
  if (job === undefined || job.id === id) return job && { seen, plan, job, jobs, values, ...idle };
  const index = Number(id.slice(job.id.length + 1));
  const total = memberOf(jobs, job.id)?.instances ?? 0;
  const instance = { job: job.id, index, total, values: { ...(memberOf(jobs, id)?.matrix as object | undefined) } };
  return { seen, plan, job: { ...job, id }, instance, jobs, values, ...idle };
}

/** Returns the contexts that are the same for all jobs of a run. */
export function valuesOf({ run, source }: Pick<Seen, "run" | "source">): RunValues {
  return source.kind === "plan" && source.compiled.ok
    ? runValues(run, source.inputs, source.compiled.plan)
    : runValues(run, {});
}

/** Returns the values that the job's own fields can use. */
export function headOf({ job, jobs, values, instance }: JobContext): ContextValues {
  return headValues(job, jobs, values, instance);
}

/** Returns the name of the job's Runtime. */
export function runtimeNameOf(context: JobContext): Evaluated {
  const work = chainOf(context.job);
  if (work === undefined) return { ok: false, message: "it has no steps" };
  const { dialect } = context.values;
  const container = containerOf(context);
  if (container !== undefined) return { ok: true, value: container.runtime };
  if (dialect && work.runsOn.text === "") return dialect.runtimeName(context.job, headOf(context));
  if (work.runsOn.expressions.length === 0) return { ok: true, value: work.runsOn.text };
  return runtimeName(work.runsOn, headOf(context), work.isImage);
}

/** Whether the job asks for a dedicated Pod of this Runtime, or gets one by default. */
export function isIsolatedOn({ job, seen }: JobContext, runtime: string): boolean {
  const isolation = chainOf(job)?.isolation;
  return isolation === undefined
    ? seen.runtimeOf(runtime)?.spec.isolatedPods?.defaultForJobs === true
    : isolation === "Pod";
}

/** Returns the job's current workspace, if it exists. */
export function ownWorkspace(context: JobContext): PersistentWorkspace | undefined {
  const found = workspaceOf(context, memberOf(context.jobs, context.job.id) ?? {});
  return found.kind === "owned" ? found.object : undefined;
}

/** Returns the image of a job that runs in its `container`. The job's workspace decides, because the Runtime can change later. */
export function containerOf(context: JobContext): JobContainer | undefined {
  const written = writtenContainer(context);
  const spec = written && ownWorkspace(context)?.spec;
  if (spec === undefined) return written && isIsolatedOn(context, written.runtime) ? written : undefined;
  return spec.pod?.image === undefined ? undefined : { runtime: spec.runtime, image: spec.pod.image };
}

/** Returns the job's `container`, with the Runtime of its `runs-on`. */
function writtenContainer(context: JobContext): JobContainer | undefined {
  const { seen, job, values } = context;
  if (!seen.hasContainers) return undefined;
  if (values.dialect) return values.dialect.container(job, () => headOf(context));
  const host = chainOf(job)?.host;
  if (host === undefined) return undefined;
  const [runtime, image] = [runtimeName(host.runsOn, headOf(context)), evaluateTemplate(host.image, headOf(context))];
  return runtime.ok && image.ok ? { runtime: runtime.value, image: image.value } : undefined;
}

/** Returns the timeout of the job, in milliseconds. */
export const jobTimeoutMs = (context: JobContext): number | undefined =>
  context.values.dialect?.timeoutMs(context.job, () => headOf(context)) ?? context.job.timeoutMs;

/** Returns the variables of the workflow and the job. */
export function envOf(context: JobContext): EnvResult {
  const outer = evaluateEnv(context.plan.env, { ...context.values });
  return outer.ok ? evaluateEnv(context.job.env, headOf(context), outer.env) : outer;
}

/** Returns the name of the workspace for a job's current attempt. */
export function workspaceNameOf(
  { seen, job }: { readonly seen: Pick<Seen, "run">; readonly job: Pick<JobPlan, "id"> },
  status: JobFields,
): string {
  return childWorkspaceName({
    owner: seen.run,
    job,
    jobAttempt: status.attempt ?? 1,
    collision: status.collision ?? 0,
  });
}

/** Returns why a job's files are unavailable, or undefined if they exist or the workspace is still being bound. */
export function whyUnavailable(found: Found<PersistentWorkspace>): string | undefined {
  const phase = found.kind === "owned" ? (found.object.status?.phase ?? "Pending") : "Released";
  if (phase !== "Lost") return phase === "Released" ? "the job's files were deleted" : undefined;
  const crash = crashIn(found);
  return startFailure(found) ?? `the job's Pod was lost, along with its files${crash ? `; ${crash}` : ""}`;
}

/** Returns how a service has exited, if it keeps crashing in the Pod of the workspace. */
export const crashIn = (found: Found<PersistentWorkspace>): string | undefined =>
  found.kind === "owned" ? serviceCrash(found.object.status) : undefined;

/** Returns why a job that has no files yet needs another workspace. Its workspace can be older than a Runtime that isolates jobs. */
export function whyReplaced(context: JobContext, found: Found<PersistentWorkspace>): string | undefined {
  if (found.kind !== "owned" || startFailure(found) !== undefined) return undefined;
  const runtimes = isDedicated(found.object) ? [] : [found.object.spec.runtime, writtenContainer(context)?.runtime];
  const lacksIsolation = runtimes.some((runtime) => runtime !== undefined && isIsolatedOn(context, runtime));
  return lacksIsolation ? "the job's Runtime requires a dedicated Pod" : whyUnavailable(found);
}

/** Returns why the dedicated Pod of a workspace could not start. A new workspace would fail in the same way. */
export function startFailure(found: Found<PersistentWorkspace>): string | undefined {
  const status = found.kind === "owned" ? found.object.status : undefined;
  return status?.reason === "PodStartFailed" ? (status.message ?? "") : undefined;
}

/** Looks up the object that has the workspace name of a job's current attempt. */
export function workspaceOf(context: JobContext, status: JobFields): Found<PersistentWorkspace> {
  return context.seen.workspaces.get(workspaceNameOf(context, status)) ?? { kind: "absent" };
}
