/** The rules by which lists are filtered and sorted. */
import { archiveSelector } from "#api/archive/api.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { blockingCondition } from "#sdk/workflows/tree-model.ts";
import { valueText } from "./titles.ts";

/** Sorts the newest objects first. Creation times have whole seconds, so the name keeps the order of a burst stable. */
export function newestFirst({ metadata: a }: KubeObject, { metadata: b }: KubeObject): number {
  const timeA = a.creationTimestamp ?? "";
  const timeB = b.creationTimestamp ?? "";
  if (timeA !== timeB) return timeA < timeB ? 1 : -1;
  return a.name < b.name ? -1 : Number(a.name > b.name);
}

/**
 * Returns the start and the exclusive end of a range of days in the local time zone, in milliseconds since the epoch.
 *
 * @param from the first day as `2026-01-31`, or an empty string for no limit
 * @param to the last day, in the same format
 * @returns an error message if the range is invalid
 */
export function dayRange(from: string, to: string): readonly [start: number, end: number] | string {
  const start = from === "" ? Number.NEGATIVE_INFINITY : Date.parse(`${from}T00:00`);
  const end = to === "" ? Number.POSITIVE_INFINITY : Date.parse(`${to}T24:00`);
  if (Number.isNaN(start) || Number.isNaN(end)) {
    return `"${Number.isNaN(start) ? from : to}" is not a date. Use the format YYYY-MM-DD.`;
  }

  return start < end ? [start, end] : "The From date is after the To date.";
}

const exactInput = /^([\w-]+)=(.*)$/s;

/**
 * Converts the filters in the URL of the list to field selectors for the archive. A run can match any of them.
 *
 * @param workflows a run with a `run-name` does not record the `name` of its Workflow, so a search also needs these
 */
export function archiveSelectors(query: Readonly<Record<string, string>>, workflows: readonly Workflow[]): string[] {
  const { q = "", phase = "", from = "", to = "", input = "", workflow, waiting } = query;
  const days = dayRange(from, to);
  const reason = phase === "Stopped" || phase === "Terminated" ? phase : undefined;
  const finalPhase = reason ? "Failed" : phase || undefined;
  if (
    typeof days === "string" ||
    waiting ||
    (finalPhase !== undefined && finalPhase !== "Succeeded" && finalPhase !== "Failed")
  )
    return [];

  const [since, until] = days.map((ms) => (Number.isFinite(ms) ? new Date(ms) : undefined));
  const [, name, value] = exactInput.exec(input) ?? [];
  const filters = {
    workflow: workflow || undefined,
    phase: finalPhase,
    since,
    until,
    inputs: name ? { [name]: value } : {},
  } as const;
  const word = q.trim().toLowerCase() || undefined;
  const foundByTitle = workflows
    .filter(({ spec }) => word && spec["run-name"] !== undefined && spec.name?.toLowerCase().includes(word))
    .map(({ metadata }) => metadata.name)
    .filter((other) => !other.includes(word ?? "") && (!workflow || other === workflow));
  const searches = [{ search: word }, ...foundByTitle.map((other) => ({ "spec.workflowRef.name": other }))];
  return searches.map((search) => archiveSelector(filters, { "status.reason": reason, ...search }));
}

/**
 * Whether a run was given an input. `name=value` must match exactly. Other text matches a part of any name or value.
 */
export function hasInput({ spec, status }: WorkflowRun, filter: string): boolean {
  const inputs = Object.entries(status?.inputs ?? spec.inputs ?? {});
  const [, name, value] = exactInput.exec(filter) ?? [];
  if (name !== undefined) return inputs.some(([key, inputValue]) => key === name && valueText(inputValue) === value);
  return inputs.some(([key, inputValue]) =>
    `${key}\n${valueText(inputValue)}`.toLowerCase().includes(filter.toLowerCase()),
  );
}

export interface WaitingGate {
  /** The run that contains the gate. */
  readonly run: WorkflowRun;
  readonly job: string;
  readonly step: string;
  readonly message: string | undefined;
}

/** Collects something from each run. The result has it under the UID of that run, and of each run that called it. */
function withCallers<T>(
  runs: readonly WorkflowRun[],
  collect: (run: WorkflowRun) => readonly T[],
): ReadonlyMap<string | undefined, readonly T[]> {
  const parents = new Map(runs.map((run) => [run.metadata.uid, parentUid(run)]));
  const found = new Map<string | undefined, T[]>();
  for (const run of runs) {
    const runItems = collect(run);
    if (runItems.length === 0) continue;

    // Users can write owner references, so they may form a cycle. A Set visits each run only once.
    const family = new Set([run.metadata.uid]);
    for (const uid of family) {
      found.set(uid, [...(found.get(uid) ?? []), ...runItems]);
      family.add(parents.get(uid) ?? uid);
    }
  }

  return found;
}

/** Returns the waiting gates by the UID of a run, including the gates in the Workflows that the run calls. */
export const waitingGates = (runs: readonly WorkflowRun[]): ReadonlyMap<string | undefined, readonly WaitingGate[]> =>
  withCallers(runs, (run) =>
    Object.entries(run.status?.jobs ?? {}).flatMap(([job, { steps = [] }]) =>
      steps.flatMap(({ name, phase, message }) => (phase === "Suspended" ? [{ run, job, step: name, message }] : [])),
    ),
  );

export type Wait = NonNullable<ReturnType<typeof blockingCondition>>;

/** Returns what else the runs are waiting for, such as a Runtime, in the same way. */
export const otherWaits = (runs: readonly WorkflowRun[]): ReadonlyMap<string | undefined, readonly Wait[]> =>
  withCallers(runs, (run) => [blockingCondition(run) ?? []].flat());

/** Returns the UID of the run that called this run. */
export const parentUid = ({ metadata }: WorkflowRun): string | undefined =>
  metadata.ownerReferences?.find(({ kind, controller }) => controller === true && kind === "WorkflowRun")?.uid;

/** Returns the UIDs of the archived runs that one of these runs has retried. */
export const retriedRuns = (runs: readonly WorkflowRun[]): ReadonlySet<string> =>
  new Set(runs.flatMap(({ status }) => status?.restoredFrom?.uid ?? []));
