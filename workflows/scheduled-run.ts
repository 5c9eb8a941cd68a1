/** The runs of an `on.schedule` entry, which the controller and backfills create. Times are in milliseconds since the epoch. */
import { inputArtifacts } from "#api/input-artifacts.ts";
import type { ObservedSchedule, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { scheduledRunName } from "#api/names.ts";
import { invalid } from "#api/validation/rule.ts";
import { parseTime } from "#util/time.ts";
import { compileTemplate } from "./expressions/compile.ts";
import { scheduleValues } from "./expressions/contexts.ts";
import { evaluateTemplate } from "./expressions/evaluate.ts";
import { scheduleScope } from "./expressions/scopes.ts";
import { type FieldError, formatErrors, under } from "./field-error.ts";
import { type InputPlan, inputValues } from "./inputs.ts";
import { plainTriggers, type Schedule } from "./plain/triggers.ts";
import { localTime, nextTime, timeErrors } from "./schedule.ts";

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

/** The controller starts runs only for the times after this time. */
export const handledUntil = ({ status }: Entry): number =>
  Math.max(parseTime(status.since) ?? 0, parseTime(status.lastScheduleTime) ?? 0);

/** Returns the first time after the entry's last run. A time in the past is late or was missed. */
export const firstOpenTime = (entry: Entry): number | undefined =>
  entry.spec.suspend ? undefined : nextTime(entry.spec, handledUntil(entry));

/** Release 0.2.0 derived the name from the index. The same name prevents a second run during an upgrade or a rollback. */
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

/** Up to release 0.2.0, all inputs were text. Only this kind is evaluated, so the stored schedules keep their meaning. */
const usesScheduledTime = (value: unknown): value is string =>
  typeof value === "string" && /\brun(\.|\[')scheduled-(time|date)/i.test(value);

/** Warns of the inputs that look like expressions but are not evaluated. */
export function scheduleWarnings(spec: Workflow["spec"]): string[] {
  const problem = "the value is passed as text, because it uses neither run.scheduled-time nor run.scheduled-date";
  return plainTriggers(spec).schedule.flatMap(({ inputs = {} }, index) =>
    Object.entries(inputs)
      .filter(([, value]) => typeof value === "string" && value.includes("${{") && !usesScheduledTime(value))
      .map(([name]) => `${under("spec.on.schedule", index, "inputs", name)}: ${problem}`),
  );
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
    ([name, value]) => [name, usesScheduledTime(value) ? evaluate(value, under(path, name)) : value] as const,
  );
  return { inputs: Object.fromEntries(values), errors };
}
