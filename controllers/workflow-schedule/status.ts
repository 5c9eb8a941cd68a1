import type { WorkflowSpec, WorkflowStatus } from "#api/kinds/workflow.ts";
import { clip } from "#api/text.ts";
import { plainTriggers, type Schedule } from "#workflows/plain/triggers.ts";
import { upcomingTimes } from "#workflows/upcoming.ts";

/** Returns the status fields that show the schedule of a valid Workflow. `now` is in milliseconds since the epoch. */
export function scheduleStatus(spec: WorkflowSpec, now: number): Pick<WorkflowStatus, "schedule" | "nextScheduleTime"> {
  const entries = plainTriggers(spec).schedule;
  if (entries.length === 0) return {};
  const [next] = upcomingTimes(spec, now, 1);
  return {
    schedule: clip(entries.map(describeEntry).join("; "), 1024),
    // kubectl prints this value unchanged, and scheduled times are whole minutes.
    ...(next !== undefined && { nextScheduleTime: new Date(next).toISOString().replace(".000Z", "Z") }),
  };
}

function describeEntry({ cron, timezone, timeZone = timezone, suspend }: Schedule): string {
  const notes = [...(timeZone === undefined ? [] : [timeZone]), ...(suspend ? ["suspended"] : [])];
  return notes.length === 0 ? cron : `${cron} (${notes.join(", ")})`;
}
