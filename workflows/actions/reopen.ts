import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { formerInstances, type Reopening, type Skipping } from "#machines/job/status.ts";
import { moveInstance, newInstance, remainingFormerInstances } from "../matrix/instances.ts";
import { instanceKey } from "../matrix/matrix.ts";
import type { JobPlan, WorkflowPlan } from "../plan.ts";
import { instanceKeys, type Rerun, type RerunInstance, type RetrySet } from "../retry/job-work.ts";
import { sendToJob, sendToMatrix } from "../runs/send-to-job.ts";
import { memberOf } from "../values/values.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/** Returns what a job or an instance keeps from its last attempt. */
type KeptBy = (id: string) => Pick<Reopening, "batch" | "call" | "keptSteps">;

/**
 * Returns the jobs of a retried run. The jobs in the retry set get another attempt, and the other jobs are unchanged.
 *
 * @param runAttempt the run's new attempt number
 * @param now milliseconds since the epoch
 * @param options `plan` selects the statechart of each job. All of them reopen a job in the same way.
 */
export function reopenJobs(
  jobs: Jobs,
  set: RetrySet,
  runAttempt: number,
  now: number,
  { plan, keptBy }: { readonly plan: WorkflowPlan; readonly keptBy?: KeptBy },
): Record<string, JobStatus> {
  const next = { ...jobs };
  for (const [id, rerun] of set) {
    const old = memberOf(jobs, id);
    const job = plan.jobs.get(id);
    if (old === undefined || job === undefined) continue;

    const keys = instanceKeys(jobs, id);
    for (const key of keys) delete next[key];
    if (keys.length > 0) Object.assign(next, reopenMatrix(jobs, id, old, rerun, { runAttempt, now, job, keptBy }));
    else
      next[id] =
        job.strategy === undefined
          ? reopenJob(job, old, { runAttempt, ...keptBy?.(id) })
          : reopenGroup(old, runAttempt);
  }

  return next;
}

/** Reopens a matrix job and its known instances. */
function reopenMatrix(
  jobs: Jobs,
  id: string,
  old: JobStatus,
  rerun: Rerun,
  {
    runAttempt,
    now,
    job,
    keptBy,
  }: {
    readonly job: JobPlan;
    readonly runAttempt: number;
    readonly now: number;
    readonly keptBy: KeptBy | undefined;
  },
): Jobs {
  const instances = instanceKeys(jobs, id).flatMap((key) => {
    const instance = memberOf(jobs, key);
    return instance === undefined ? [] : [[key, instance] as const];
  });
  // Never reuse an attempt number. The names of children contain it, and an instance may get the former ID of another
  // instance.
  const highest = Math.max(old.attempt ?? 1, ...instances.map(([, { attempt = 0 }]) => attempt));
  const retained = rerun === "all" ? new Set() : new Set(rerun.map(({ from }) => from));
  const left = instances.filter(([key]) => !retained.has(key));
  const { former: _, ...rest } = reopenGroup({ ...old, attempt: highest }, runAttempt);
  const group: JobStatus = { ...rest, ...formerInstances(old.former, left) };
  if (rerun === "all") return { [id]: group };

  const reopenInstance = ({ values, from, runs }: RerunInstance, to: string): JobStatus => {
    const before = from && memberOf(jobs, from);
    if (!from || !before) return newInstance(group, to, values);

    const instance = from === to ? before : moveInstance(before, from, to);
    return runs ? reopenJob(job, instance, { runAttempt, matrixAttempt: highest + 1, ...keptBy?.(from) }) : instance;
  };

  const placed = rerun.map((each, index) => {
    const key = instanceKey(id, index);
    return [key, reopenInstance(each, key)] as const;
  });
  const former = remainingFormerInstances(group.former ?? [], rerun);
  const started = sendToMatrix(group, { type: "MATRIX_RESOLVED", instances: rerun.length, former, now });
  return { [id]: started, ...Object.fromEntries(placed) };
}

function reopenGroup(old: JobStatus, runAttempt: number): JobStatus {
  return sendToMatrix(old, { type: "RETRY_REQUESTED", endedAs: old.phase, runAttempt });
}

function reopenJob(job: JobPlan, old: JobStatus, attempts: Omit<Reopening, "endedAs">): JobStatus {
  return sendToJob(job, old, { type: "RETRY_REQUESTED", endedAs: old.phase, ...attempts });
}

/**
 * Skips a failed job or instance, whose attempt moves to its history. A matrix without instances is skipped as a whole.
 */
export function skipJob(job: JobPlan, old: JobStatus, runAttempt: number, skipping: Skipping): JobStatus {
  const event = { type: "SKIP_REQUESTED", ...skipping } as const;
  return job.strategy !== undefined && old.matrix === undefined
    ? sendToMatrix(reopenGroup(old, runAttempt), event)
    : sendToJob(job, reopenJob(job, old, { runAttempt }), event);
}
