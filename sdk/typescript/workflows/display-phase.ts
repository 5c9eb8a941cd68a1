/**
 * Chooses the state that people see. The API stores `Running` for a step that waits for a Pod, and for a run that waits
 * for anything, but work is displayed as `Running` only if something is executing.
 */
import type {
  JobPhase,
  JobStatus,
  StepPhase,
  StepStatus,
  WorkflowRun,
  WorkflowRunPhase,
  WorkflowRunStatus,
} from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { needsAction, type Wait } from "#api/status/action-required.ts";
import type { Reason } from "#api/status/reasons.ts";
import { scriptsOf } from "#api/workflows/job-times.ts";

/**
 * `Waiting` work is not ready to run. `Queued` work is ready, and starts automatically. `Stuck` work cannot start until
 * someone acts.
 */
export type DisplayPhase = JobPhase | StepPhase | WorkflowRunPhase | "Stuck";

/** The reasons of a step that has no Pod to run on. */
const reasonsWithoutPod: ReadonlySet<string | undefined> = new Set<Reason>([
  "NoReadyPods",
  "InsufficientCapacity",
  "Unschedulable",
  "AffinityNotSatisfied",
  "WorkspaceNotFound",
  "WorkspaceNotBound",
  "WorkspacePodNotReady",
  "WorkspaceInTransfer",
  "ReplacingWorkspace",
]);

/** A job repeats the reason of its current step, but not the reason of a step inside an Action. */
export const currentWait = (job: JobStatus): Wait =>
  scriptsOf(job).find((script) => script.phase === "Running" && script.reason !== undefined) ?? job;

/** Returns the phase to display for a job, or for one of its steps. */
export function displayPhase(job: JobStatus, step?: Pick<StepStatus, "phase">): DisplayPhase {
  const { phase } = step ?? job;
  if (phase !== "Running" && phase !== "Queued") return phase;

  const wait = currentWait(job);
  if (needsAction(wait)) return "Stuck";

  // A Batch that lacks capacity for some items may be running other items.
  const lacksPod = job.batchName === undefined ? reasonsWithoutPod.has(wait.reason) : wait.reason === "NoReadyPods";
  return lacksPod || job.phase === "Queued" || job.queuedSince !== undefined ? "Queued" : phase;
}

/** Whether work with this displayed phase is waiting for a Pod, so that it has no running time to show. */
export const awaitsPod = (phase: string | undefined): boolean => phase === "Queued" || phase === "Stuck";

/**
 * Returns the phase to display for a matrix, or for a job that calls a Workflow.
 *
 * @param members the displayed phases of the instances, or of the called jobs
 */
export function groupPhase<Phase extends string>(phase: Phase, members: readonly string[]): Phase | DisplayPhase {
  if (phase !== "Running" || members.includes("Running") || members.includes("Stopping")) return phase;
  return (["Stuck", "Suspended", "Queued"] as const).find((each) => members.includes(each)) ?? phase;
}

/** Finds the status of a called WorkflowRun by its name. */
type CalledRuns = (name: string) => WorkflowRunStatus | undefined;

/** Returns the phase to display for a WorkflowRun. A run in which no job is executing is not `Running`. */
export function displayRunPhase(
  status: WorkflowRunStatus | undefined,
  called: CalledRuns = () => undefined,
): DisplayPhase {
  if (status?.phase !== "Running") return status?.phase ?? "Pending";

  const jobs = jobPhases(status, called, new Set());
  const phase = groupPhase("Running", jobs);
  if (phase === "Running" && (status.waiting === undefined || jobs.some(isExecuting))) return "Running";
  if (phase === "Stuck" || needsAction(status.waiting ?? {})) return "Stuck";
  return phase === "Queued" ? phase : "Waiting";
}

/** Like {@link displayRunPhase}, for the runs of a list, in which it also finds the called runs. */
export function displayRunPhases(runs: readonly WorkflowRun[]): (run: WorkflowRun) => DisplayPhase {
  const statuses = new Map(runs.map(({ metadata, status }) => [objectKey(metadata.namespace, metadata.name), status]));
  return ({ metadata, status }) => displayRunPhase(status, (name) => statuses.get(objectKey(metadata.namespace, name)));
}

const isExecuting = (phase: DisplayPhase): boolean => phase === "Running" || phase === "Stopping";

/** @param callers the names of the runs that lead to this run */
function jobPhases(status: WorkflowRunStatus, called: CalledRuns, callers: ReadonlySet<string>): DisplayPhase[] {
  // A summarized status does not list all jobs.
  if (status.jobDetails !== undefined) return ["Running"];

  const leafJobs = Object.entries(status.jobs ?? {}).filter(([, { instances }]) => instances === undefined);
  return leafJobs.map(([id, job]) => {
    // The run reports that a job has no workspace several seconds before the job's step does.
    const lacksWorkspace = status.waiting?.message.includes(`job ${id} is waiting for a workspace`);
    if (lacksWorkspace && displayPhase(job) === "Running") return "Queued";

    const { workflowRunName: name = "" } = job;
    const child = callers.has(name) ? undefined : called(name);
    if (child === undefined || job.phase !== "Running") return displayPhase(job);
    return groupPhase("Running", jobPhases(child, called, new Set([...callers, name])));
  });
}
