/**
 * How the archive shows Runs and Batches that a deletion has interrupted. The statecharts cannot provide this, because
 * they wait for reports from agents and child objects, which never arrive after a deletion.
 */
import { isBatchDone } from "#api/batches/children.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { timestamp } from "#util/time.ts";
import type { ArchiveRecord } from "./port.ts";

export function interruptChildren(
  record: ArchiveRecord,
  { message, now }: { message: string; now: number },
): ArchiveRecord {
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
