import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { isActive } from "#machines/derive.ts";
import { cleanupDeadline } from "#machines/job-cancel.ts";
import { maxBacklog } from "#machines/job-parts.ts";
import { stepsOf } from "#workflows/plan.ts";
import { executingAfterMs } from "./backlog.ts";
import { jobContext } from "./job-context.ts";
import { jobDeadline } from "./observe-job.ts";
import { timeoutDeadline } from "./observe-run.ts";
import type { Seen } from "./seen.ts";
import { reconcilerOf } from "./steps/kinds.ts";
import { sightingDelayMs } from "./work/observe-child.ts";

/**
 * Returns the times at which something is due, in milliseconds since the epoch: timeouts, next attempts, and children to record.
 */
export function deadlines(seen: Seen, status: WorkflowRunStatus, now: number): number[] {
  const times: (number | undefined)[] = [timeoutDeadline(seen, status)];
  for (const [id, job] of Object.entries(status.jobs ?? {})) times.push(...jobTimes(seen, id, job, now));
  for (const found of [...seen.runs.values(), ...seen.children.values(), ...(seen.batches?.values() ?? [])]) {
    const since = found.kind === "owned" ? seen.sightings.get(found.object.metadata.uid) : undefined;
    if (since !== undefined && since + sightingDelayMs > now) times.push(since + sightingDelayMs);
  }
  if (Object.values(status.jobs ?? {}).filter(isActive).length >= maxBacklog) times.push(...backlogTimes(seen, now));
  return times.filter((time) => time !== undefined);
}

/** No event reports that a step has run for long enough to leave the backlog. */
function* backlogTimes({ runs }: Seen, now: number): Generator<number> {
  for (const found of runs.values()) {
    const status = found.kind === "owned" ? found.object.status : undefined;
    const time = status?.phase === "Running" ? (parseTime(status.startTime) ?? 0) + executingAfterMs : 0;
    if (time > now) yield time;
  }
}

function jobTimes(seen: Seen, id: string, job: JobStatus, now: number): (number | undefined)[] {
  // An attempt that is already due is waiting for a slot or a Resume, so it needs no timer. Neither does a job that is past its
  // cleanup deadline and is waiting for its steps to end.
  const next = job.phase === "Queued" ? parseTime(job.nextAttemptTime) : cleanupDeadline(job);
  if (next !== undefined && next > now) return [next];
  if (job.phase !== "Running" && job.phase !== "Suspended") return [];
  const { source } = seen;
  const context = source.kind === "plan" && source.compiled.ok && jobContext(seen, source.compiled.plan, id, now);
  if (!context) return [];
  const steps = stepsOf(context.job).map((step, index) => {
    const stepStatus = job.steps?.[index];
    return stepStatus && reconcilerOf(step).deadline(step, stepStatus);
  });
  return [jobDeadline(context, job), ...steps];
}
