import { type ArtifactLifetime, type ArtifactState, artifactState, ownLifetimeOf } from "#api/artifacts/expiry.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunPhase, RunStatus } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Condition } from "#api/meta.ts";
import { isInQueue, queuedMsOf, runningMsOf } from "#api/workflows/job-times.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { shownJobs } from "#api/workflows/shown-jobs.ts";
import { displayStepName } from "#api/workflows/step-title.ts";
import { jobCountsOf, shownWaitOf, stepMessage } from "#api/workflows/summary.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { formatDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import { cut, printable } from "../text.ts";
import { awaitsPod, type DisplayPhase, displayPhase, displayRunPhase, groupPhase } from "./display-phase.ts";
import { noneUsed, type UsedRuns, usedBy } from "./used-runs.ts";

export type DisplayArtifact = ArtifactRef & { readonly state: ArtifactState };

/** One line of the displayed tree, with its children: a WorkflowRun, a job, a step or a standalone Run. */
export interface TreeNode {
  readonly name: string;
  readonly phase: DisplayPhase | RunPhase;
  /** Milliseconds from the start to the end, or to now, without a wait for capacity. Undefined before the start. */
  readonly durationMs: number | undefined;
  /** Remarks shown after the name, such as `attempt 2`. */
  readonly remarks: readonly string[];
  /** Explains the node's phase. Line breaks are preserved. */
  readonly message: string | undefined;
  readonly reason?: string | undefined;
  /** True if `continue-on-error` tolerates the node's failure. */
  readonly isTolerated?: boolean;
  readonly isStep?: boolean;
  readonly outputs: readonly (readonly [name: string, value: string])[];
  readonly artifacts: readonly DisplayArtifact[];
  readonly children: readonly TreeNode[];
  /** True for a job whose children are the instances of its matrix. */
  readonly isMatrix?: true;
}

/**
 * Builds the tree of a WorkflowRun.
 *
 * @param now milliseconds since the epoch
 * @param order the order of the jobs in the plan; by default, jobs are sorted by start time
 * @param used the child WorkflowRuns of its jobs, recursively; known runs are expanded
 */
export function treeOf(run: WorkflowRun, now: number, order?: readonly string[], used: UsedRuns = noneUsed): TreeNode {
  const { status } = run;
  const counts = jobCountsOf(status);
  // The progress counts these jobs as finished, which looks as if they had run.
  const leftOut = Object.values(status?.jobs ?? {}).filter(({ reason }) => reason === "LeftOut").length;
  const kept = Object.values(status?.jobs ?? {}).filter(({ origin, instances }) => origin && !instances).length;
  return {
    name: run.metadata.name,
    phase: displayRunPhase(status, (name) => used.get(name)?.status),
    durationMs: runningMsOf(status ?? {}, now),
    remarks: [
      ...(isTrial(run) ? ["trial"] : []),
      ...attemptOf(status ?? {}),
      ...(counts === undefined ? [] : [counts]),
      ...(kept === 0 ? [] : [`${kept} kept`]),
      ...(leftOut === 0 ? [] : [`${leftOut} left out`]),
      ...(status?.commit === undefined ? [] : [`commit ${status.commit.slice(0, 7)}`]),
      ...(status?.displayName === undefined ? [] : [printable(status.displayName)]),
    ],
    message: reasonText(status ?? {}, status?.phase ?? "Pending") ?? reasonText(blockingCondition(run) ?? {}, ""),
    reason: status?.reason ?? blockingCondition(run)?.reason,
    outputs: sorted(status?.outputs),
    artifacts: [],
    children: jobNodes(run, { now, used, level: 1, lifetime: ownLifetimeOf(run) }, order),
  };
}

interface Branch {
  readonly now: number;
  readonly used: UsedRuns;
  /** The nesting depth of this run. */
  readonly level: number;
  readonly lifetime: ArtifactLifetime;
}

const withState = (ref: ArtifactRef, lifetime: ArtifactLifetime, now: number): DisplayArtifact => ({
  ...ref,
  state: artifactState(ref, lifetime, now),
});

function jobNodes({ status }: WorkflowRun, branch: Branch, order?: readonly string[]): TreeNode[] {
  const jobStatuses = shownJobs(status);
  const instances = new Set(
    Object.entries(jobStatuses).flatMap(([id, { instances: count = 0 }]) => instanceIds(id, count)),
  );
  const jobs = Object.entries(jobStatuses).filter(([id]) => !instances.has(id));
  const sortKey = ([id, job]: readonly [string, JobStatus]) => {
    const index = order?.indexOf(id) ?? -1;
    return index >= 0 ? index : (parseTime(job.startTime) ?? Number.POSITIVE_INFINITY);
  };

  // Jobs that have not started keep the map's order, because Infinity minus Infinity is NaN.
  jobs.sort((a, b) => sortKey(a) - sortKey(b) || 0);
  return jobs.map(([id, job]) => {
    const node = jobNode(id, job, branch);
    const instanceNodes = instanceIds(id, job.instances ?? 0).flatMap((instanceId) => {
      const instance = jobStatuses[instanceId];
      return instance === undefined ? [] : [jobNode(instanceId, instance, branch)];
    });
    return instanceNodes.length === 0
      ? node
      : {
          ...node,
          phase: groupPhase(
            node.phase,
            instanceNodes.map(({ phase }) => phase),
          ),
          isMatrix: true,
          children: [...node.children, ...instanceNodes],
        };
  });
}

/** Returns the instance ids of a matrix job. */
const instanceIds = (id: string, count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${id}.${index}`);

/**
 * Formats a name such as `test.0 (linux, 3.12)`, with the id that selectors accept and the matrix values that users
 * recognize.
 */
function jobName(id: string, { matrix }: JobStatus): string {
  if (typeof matrix !== "object" || matrix === null) return id;

  const values = Object.values(matrix).map((value) =>
    typeof value === "object" ? JSON.stringify(value) : String(value),
  );
  return values.length === 0 ? id : `${id} (${cut(values.join(", "), 60)})`;
}

/** Builds a single-node tree for a standalone Run. */
export function runNode(run: Run, now: number): TreeNode {
  const status: Partial<RunStatus> = run.status ?? {};
  const { phase = "Pending", exitCode } = status;
  return {
    name: run.metadata.name,
    phase,
    durationMs: runningMsOf(status, now),
    remarks: [...attemptOf(status), ...(exitCode === undefined || exitCode === 0 ? [] : [`exit code ${exitCode}`])],
    message: reasonText(status, phase),
    reason: status.reason,
    outputs: sorted(status.outputs),
    artifacts: (status.artifactRefs ?? []).map((ref) => withState(ref, ownLifetimeOf(run), now)),
    children: [],
  };
}

function jobNode(id: string, job: JobStatus, branch: Branch): TreeNode {
  const { now, used, level } = branch;
  const child = usedBy(job, used, level);
  const calledJobs = child === undefined ? [] : jobNodes(child, { ...branch, level: level + 1 });
  const phase =
    child === undefined
      ? displayPhase(job)
      : groupPhase(
          job.phase,
          calledJobs.map(({ phase }) => phase),
        );
  return {
    name: jobName(id, job),
    phase,
    durationMs: awaitsPod(phase) ? undefined : runningMsOf(job, now),
    // Users need the child WorkflowRun's name to resume, stop or inspect it.
    remarks: [
      ...(job.origin === undefined ? [] : [`kept from ${job.origin.name}`]),
      ...attemptOf(job),
      ...queueRemarks(job, now),
      ...(job.workflowRunName === undefined ? [] : [`as ${job.workflowRunName}`]),
      ...(job.batchName === undefined ? [] : [`as Batch ${job.batchName}`]),
    ],
    message: reasonText(job, job.phase) ?? (child && reasonText(blockingCondition(child) ?? {}, "")),
    reason: job.reason ?? (child && blockingCondition(child)?.reason),
    isTolerated: job.continued === true,
    outputs: sorted(job.outputs),
    artifacts: sorted(job.artifacts).map(([, ref]) => withState(ref, branch.lifetime, now)),
    children: [...(job.steps ?? []).map((step) => stepNode(job, step, now)), ...calledJobs],
  };
}

function stepNode(job: JobStatus, step: StepStatus, now: number): TreeNode {
  const { exitCode, gate } = step;
  const phase = displayPhase(job, step);
  return {
    name: displayStepName(step),
    phase,
    durationMs: awaitsPod(phase) ? undefined : runningMsOf(step, now),
    remarks: [
      ...attemptOf(step),
      ...(exitCode === undefined || exitCode === 0 ? [] : [`exit code ${exitCode}`]),
      ...(gate?.approvedBy === undefined ? [] : [`approved by ${gate.approvedBy}`]),
      ...(gate?.rejectedBy === undefined ? [] : [`rejected by ${gate.rejectedBy}`]),
    ],
    message: reasonText({ reason: step.reason, message: stepMessage(step) }, step.phase),
    reason: step.reason,
    isTolerated: step.continued === true,
    isStep: true,
    outputs: sorted(step.outputs),
    artifacts: [],
    children: (step.steps ?? []).map((inner) => stepNode(job, inner, now)),
  };
}

/** Returns what an unfinished run is waiting for. */
export function blockingCondition({ status }: WorkflowRun): Pick<Condition, "reason" | "message"> | undefined {
  return status === undefined || hasEnded(status.phase) ? undefined : shownWaitOf(status);
}

/** Returns a remark such as `waited 12s`. */
function queueRemarks(job: JobStatus, now: number): string[] {
  const seconds = Math.round(queuedMsOf(job, now) / 1000);
  const time = formatDuration(seconds * 1000);
  if (isInQueue(job)) return [`waiting ${time} for capacity`];
  return seconds === 0 ? [] : [`waited ${time}`];
}

function attemptOf({ attempt = 1 }: { readonly attempt?: number }): string[] {
  return attempt > 1 ? [`attempt ${attempt}`] : [];
}

/** Returns the reason and message. Success needs no explanation. */
function reasonText(
  { reason, message }: { readonly reason?: string | undefined; readonly message?: string | undefined },
  phase: string,
): string | undefined {
  if (phase === "Succeeded" || (reason === undefined && message === undefined)) return undefined;
  return [reason, message].filter((part) => part !== undefined && part !== "").join(": ");
}

function sorted<T>(map: Readonly<Record<string, T>> | undefined): [string, T][] {
  return Object.entries(map ?? {}).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}
