/** Maintains `status.schedules`, which records since when each `on.schedule` entry has existed in its current form. */
import { hash8 } from "#api/hash.ts";
import type { ObservedSchedule, Workflow } from "#api/kinds/workflow.ts";
import { parseTime, timestamp } from "#api/time.ts";
import { plainTriggers, type Schedule } from "#workflows/plain/triggers.ts";

/** Entries are matched by content, so that adding or removing one does not affect the others. */
export function findObserved({ status }: Workflow, entry: Schedule): ObservedSchedule | undefined {
  const hash = hash8(entry);
  return status?.schedules?.find((observed) => observed.hash === hash);
}

/**
 * Returns `status.schedules` for the current spec.
 *
 * @param editTime returns when the schedule was edited; called only if an entry is new
 */
export async function observeSchedules(
  workflow: Workflow,
  editTime: () => Promise<number>,
): Promise<ObservedSchedule[]> {
  const { generation, creationTimestamp } = workflow.metadata;
  // The second case is a Workflow that was last edited before this status field existed.
  const isUnedited = generation === 1 || generation === workflow.status?.observedGeneration;
  let since = isUnedited ? creationTimestamp : undefined;
  const schedules: ObservedSchedule[] = [];
  for (const entry of plainTriggers(workflow.spec).schedule) {
    const known = findObserved(workflow, entry);
    if (known === undefined) {
      since ??= timestamp(await editTime());
      schedules.push({ cron: entry.cron, hash: hash8(entry), since });
    } else schedules.push(known);
  }
  return schedules;
}

interface ManagedFieldsEntry {
  readonly time?: string;
  readonly fieldsV1?: { readonly "f:spec"?: Readonly<Record<string, object | undefined>> };
}

/**
 * Returns the latest time at which `on.schedule` can have been edited. This is well before `now` if the controller was down.
 * Kubernetes records the last write of each client that owns the field. A local cluster does not, but it has no such outages.
 */
export function scheduleEditTime({ metadata }: Workflow, now: number): number {
  const { managedFields = [] }: { readonly managedFields?: readonly ManagedFieldsEntry[] } = Object(metadata);
  const owners = managedFields.filter(({ fieldsV1 }) =>
    ["f:on", "f:true"].some((key) => "f:schedule" in (fieldsV1?.["f:spec"]?.[key] ?? {})),
  );
  return Math.min(now, ...owners.map(({ time }) => parseTime(time) ?? now));
}
