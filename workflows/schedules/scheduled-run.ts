/**
 * The runs of an `on.schedule` entry, which the controller and backfills create. Times are in milliseconds since the
 * epoch.
 */
import { inputArtifacts } from "#api/artifacts/input-artifacts.ts";
import type { ObservedSchedule, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { labelValue, scheduledRunName } from "#api/names.ts";
import { invalid } from "#api/validation/rule.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { replacedAt } from "#api/workflows/replaced-run.ts";
import { parseTime } from "#util/time.ts";
import { type FieldError, formatErrors, under } from "../compile/field-error.ts";
import { compileTemplate } from "../expressions/compile.ts";
import { scheduleValues } from "../expressions/contexts.ts";
import { evaluateTemplate } from "../expressions/evaluate.ts";
import { scheduleScope } from "../expressions/scopes.ts";
import { type InputPlan, inputValues } from "../inputs/inputs.ts";
import { plainTriggers, type Schedule } from "../plain/triggers.ts";
import { dueTime, localTime, nextTime, timeErrors } from "./schedule.ts";

export type EntryStatus = ObservedSchedule & { readonly id: string };

export interface Entry {
  readonly workflow: Workflow;
  readonly index: number;
  readonly spec: Schedule;
  readonly status: EntryStatus;
}

/** Returns the entries that have valid times, or undefined if the controller has not observed the current spec yet. */
export function recordedEntries(workflow: Workflow): Entry[] | undefined {
  if (workflow.status?.observedGeneration !== workflow.metadata.generation) return undefined;
  return plainTriggers(workflow.spec).schedule.flatMap((spec, index) => {
    const status = workflow.status?.schedules?.[index];
    if (status?.id === undefined || timeErrors(spec, "").length > 0) return [];
    return { workflow, index, spec, status: { ...status, id: status.id } };
  });
}

/** Whether the entry has started the run. The stored runs of releases up to 0.2.0 have only the entry's index. */
export function belongsTo({ id, initialIndex }: EntryStatus, { metadata }: WorkflowRun): boolean {
  const { [labels.scheduleId]: runId, [labels.schedule]: index } = metadata.labels ?? {};
  return runId === undefined ? Number(index) === initialIndex : runId === id;
}

/** Whether a backfill of the entry has started the run. */
export const isBackfillOf = ({ id }: EntryStatus, { metadata }: WorkflowRun): boolean =>
  metadata.labels?.[labels.backfill] === id;

/**
 * Selects the unfinished runs of a Workflow's entries and backfills. It omits called runs and webhook runs, which can
 * be many.
 */
export const unfinishedRunsSelector = (workflow: string): { labelSelector: string; fieldSelector: string } => ({
  labelSelector: `${labels.workflow}=${labelValue(workflow)},!${labels.workflowRunUID},!${labels.trigger}`,
  fieldSelector: "status.completionTime=",
});

/**
 * Whether a run is from a deleted Workflow of the same name, and no current entry has its ID. The IDs were deleted with
 * the status, so the run could belong to any entry that was ever edited.
 */
function isOrphan({ metadata, status }: Workflow, run: WorkflowRun): boolean {
  const { [labels.schedule]: index, [labels.backfill]: backfill } = run.metadata.labels ?? {};
  const createdAt = parseTime(run.metadata.creationTimestamp) ?? Number.POSITIVE_INFINITY;
  if ((index ?? backfill) === undefined || createdAt > (parseTime(metadata.creationTimestamp) ?? 0)) return false;

  const id = run.metadata.labels?.[labels.scheduleId] ?? backfill;
  return id === undefined || !status?.schedules?.some((entry) => entry.id === id);
}

/** Returns the unfinished runs that a new run has to wait for, if the entry has `Forbid`. */
export const exclusiveRuns = ({ workflow, status }: Entry, runs: readonly WorkflowRun[]): WorkflowRun[] =>
  runs
    .filter((run) => !hasEnded(run.status?.phase))
    .filter((run) => belongsTo(status, run) || isBackfillOf(status, run) || isOrphan(workflow, run));

/** Whether a backfill's run has kept the entry from starting a run at `time`. */
export function hasDelayed({ spec, status }: Entry, time: number, run: WorkflowRun): boolean {
  if (spec.concurrencyPolicy !== "Forbid" || !isBackfillOf(status, run)) return false;

  const deadline = time + (spec.startingDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000;
  const start = parseTime(run.metadata.creationTimestamp) ?? 0;
  const end = parseTime(run.status?.completionTime) ?? Number.POSITIVE_INFINITY;
  return start <= deadline && end >= time;
}

/** Returns the latest scheduled time that still needs a run. */
export function pendingTime(entry: Entry, runs: readonly WorkflowRun[], now: number): number | undefined {
  const { spec, status } = entry;
  if (spec.suspend) return undefined;

  const since = handledUntil(entry);
  const latest = dueTime({ ...spec, startingDeadlineSeconds: Number.POSITIVE_INFINITY }, since, now);
  if (latest === undefined) return undefined;

  // A time that has stopped the previous run has met its deadline, and a backfill must not make a time miss it.
  const wasStoppedInTime = (run: WorkflowRun) =>
    belongsTo(status, run) && dueTime(spec, since, replacedAt(run) ?? since) !== undefined;
  const isExempt = runs.some((run) => wasStoppedInTime(run) || hasDelayed(entry, latest, run));
  return isExempt ? latest : dueTime(spec, since, now);
}

/** The controller starts runs only for the times after this time. */
export const handledUntil = ({ status }: Entry): number =>
  Math.max(parseTime(status.since) ?? 0, parseTime(status.lastScheduleTime) ?? 0);

/** Returns the first time after the entry's last run. A time in the past is late or was missed. */
export const firstOpenTime = (entry: Entry): number | undefined =>
  entry.spec.suspend ? undefined : nextTime(entry.spec, handledUntil(entry));

/**
 * The name prevents a second run for one time, so it is part of the stored format. It must match the names of stored
 * runs, and the names that a controller of 0.6.0 chooses during a rolling upgrade.
 */
export const runName = ({ workflow, status }: Entry, time: number): string =>
  scheduledRunName(workflow.metadata.name, status.initialIndex ?? status.id, time);

/** @throws Error if an expression in the entry's inputs fails for this time */
export function runSpec({ workflow, index, spec }: Entry, time: number): WorkflowRunSpec {
  const scheduledTime = localTime(spec, time);
  const { inputs, errors } = evaluateInputs(spec, scheduledTime, `spec.on.schedule[${index}].inputs`);
  if (errors.length > 0) throw new Error(formatErrors(errors));
  return { workflowRef: { name: workflow.metadata.name }, scheduledTime, ...(spec.inputs && { inputs }) };
}

/** Returns the errors that keep an entry from ever starting a run. Expressions are checked with an example time. */
export function scheduleErrors(
  schedule: Schedule,
  declared: ReadonlyMap<string, InputPlan>,
  path: string,
): readonly FieldError[] {
  const at = under(path, "inputs");
  const evaluated = evaluateInputs(schedule, "2000-01-01T00:00:00Z", at);
  const errors = [...timeErrors(schedule, path), ...evaluated.errors];
  if (errors.length > 0) return errors;

  const values = inputValues(declared, evaluated.inputs, "the Workflow", at);
  return values.ok ? [] : values.errors;
}

function evaluateInputs({ inputs = {} }: Schedule, scheduledTime: string, path: string) {
  // The controller creates these runs, so admission could not check the author's permission to read the artifact.
  const errors = inputArtifacts(inputs).map(([name]) =>
    invalid(under(path, name), "a schedule cannot pass an artifact", "Fetch the data in a job instead."),
  );
  function evaluate(text: string, at: string): string {
    const compiled = compileTemplate(text, scheduleScope, at);
    const result = evaluateTemplate(compiled.template, { run: scheduleValues(scheduledTime) });
    errors.push(...compiled.errors, ...(result.ok ? [] : [invalid(at, result.message, "Correct the expression.")]));
    return result.ok ? result.value : text;
  }

  const values = Object.entries(inputs).map(
    ([name, value]) => [name, typeof value === "string" ? evaluate(value, under(path, name)) : value] as const,
  );
  return { inputs: Object.fromEntries(values), errors };
}
