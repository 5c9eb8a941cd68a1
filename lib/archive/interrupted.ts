/**
 * How the archive shows work that a deletion has interrupted. The statecharts cannot provide this, because they wait for reports
 * from agents and child objects, which never arrive after a deletion.
 */
import { isBatchDone } from "#api/batches.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { withKstatus } from "#api/kstatus.ts";
import { isTerminal } from "#api/runs.ts";
import { timestamp } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { ArchiveRecord } from "./port.ts";

export interface Interruption {
  readonly message: string;
  readonly now: number;
}

export function interruptChildren(record: ArchiveRecord, { message, now }: Interruption): ArchiveRecord {
  const cancelled = { phase: "Cancelled", reason: "Cancelled", message, completionTime: timestamp(now) } as const;
  return {
    ...record,
    runs: record.runs.map((run) =>
      isTerminal(run.status?.phase)
        ? run
        : { ...run, status: withKstatus("Run", { ...run.status, ...cancelled }, now) },
    ),
    batches: record.batches.map((batch) =>
      isBatchDone(batch) ? batch : { ...batch, status: withKstatus("Batch", { ...batch.status, ...cancelled }, now) },
    ),
  };
}

export function interrupt<T extends JobStatus | StepStatus>(work: T, { message, now }: Interruption): T {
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
