/** Maintains `status.schedules`, which records the identity and the progress of each `on.schedule` entry. */

import type { ObservedSchedule, Workflow } from "#api/kinds/workflow.ts";
import { parseTime, timestamp } from "#util/time.ts";
import type { FieldError } from "#workflows/compile/field-error.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { type Fingerprint, findPredecessors, fingerprintOf, newId } from "#workflows/schedules/schedule-identity.ts";
import type { EntryStatus } from "#workflows/schedules/scheduled-run.ts";

/**
 * Returns `status.schedules` for the current spec, in the order of its entries.
 *
 * @param editTime returns when the schedule was edited; called only if an entry is new or has changed
 */
export async function observeSchedules(workflow: Workflow, editTime: () => Promise<number>): Promise<EntryStatus[]> {
  const errors: FieldError[] = [];
  const entries = plainTriggers(workflow.spec, "spec", errors).schedule.map(fingerprintOf);
  const previous = migrate(workflow, workflow.status?.schedules ?? initialSchedules(workflow, entries));
  // A malformed `on` has no readable entries, but the user has not removed them.
  if (errors.length > 0) return previous;

  const predecessors = findPredecessors(previous, entries);
  const isEdited = entries.some(({ hash }, index) => hash !== predecessors[index]?.hash);
  const editedAt = isEdited ? timestamp(await editTime()) : "";
  const schedules: EntryStatus[] = [];
  for (const [index, entry] of entries.entries()) {
    const old = predecessors[index];
    const id = old?.id ?? newId(entry.hash, [...previous, ...schedules]);
    schedules.push({ ...old, ...entry, id, since: old?.hash === entry.hash ? old.since : editedAt });
  }

  return schedules;
}

/** Returns the entries that count from the creation of a Workflow that has no `status.schedules`. */
function initialSchedules({ metadata, status }: Workflow, entries: readonly Fingerprint[]): ObservedSchedule[] {
  const { generation, creationTimestamp: since } = metadata;
  // The second case is a stored Workflow from before commit e3f56b6, which added this status field.
  const isUnedited = generation === 1 || generation === status?.observedGeneration;
  return isUnedited && since !== undefined ? entries.map((entry) => ({ ...entry, since })) : [];
}

/**
 * Gives an ID to each entry that has none, which is an entry of a new Workflow or the stored data of releases up to
 * 0.2.0. In that data, the index is the identity, and all entries share one last time.
 */
function migrate({ status }: Workflow, stored: readonly ObservedSchedule[]): EntryStatus[] {
  const schedules: EntryStatus[] = [];
  for (const [initialIndex, entry] of stored.entries()) {
    if (entry.id === undefined) {
      const since = latestTime([entry.since, status?.lastScheduleTime]) ?? entry.since;
      schedules.push({ ...entry, id: newId(entry.hash, schedules), initialIndex, since });
    } else schedules.push({ ...entry, id: entry.id });
  }

  return schedules;
}

export const latestTime = (times: readonly (string | undefined)[]): string | undefined =>
  times.reduce((latest, time) => ((parseTime(time) ?? 0) > (parseTime(latest) ?? 0) ? time : latest), undefined);

interface ManagedFieldsEntry {
  readonly time?: string;
  readonly fieldsV1?: { readonly "f:spec"?: Readonly<Record<string, object | undefined>> };
}

/**
 * Returns the latest time at which `on.schedule` can have been edited. This is well before `now` if the controller was
 * down. Kubernetes records the last write of each client that owns the field. A local cluster does not, but it has no
 * such outages.
 */
export function scheduleEditTime({ metadata }: Workflow, now: number): number {
  const { managedFields = [] } = metadata as { readonly managedFields?: readonly ManagedFieldsEntry[] };
  const owners = managedFields.filter(({ fieldsV1 }) =>
    ["f:on", "f:true"].some((key) => "f:schedule" in (fieldsV1?.["f:spec"]?.[key] ?? {})),
  );
  return Math.min(now, ...owners.map(({ time }) => parseTime(time) ?? now));
}
