import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { timestamp } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";

export interface Interruption {
  readonly message: string;
  readonly now: number;
}

/** Ends the jobs of a run whose statecharts cannot advance, because the run or its definition was deleted. */
export function interruptJobs(
  jobs: Record<string, JobStatus> | undefined,
  why: Interruption,
): Record<string, JobStatus> {
  return Object.fromEntries(Object.entries(jobs ?? {}).map(([id, job]) => [id, interrupt(job, why)]));
}

function interrupt<T extends JobStatus | StepStatus>(work: T, { message, now }: Interruption): T {
  if (hasEnded(work.phase)) return work;
  const hasStarted = !["Waiting", "Queued"].includes(work.phase) || "nextAttemptTime" in work;
  return {
    ...work,
    phase: hasStarted ? "Cancelled" : "Skipped",
    reason: "Terminated",
    message,
    completionTime: timestamp(now),
    ...("nextAttemptTime" in work && { nextAttemptTime: undefined }),
    ...(work.steps && { steps: work.steps.map((each) => interrupt(each, { message, now })) }),
  };
}
