/** The inputs of a WorkflowRun, from its spec or from a later Retry. */

import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { FieldError } from "#api/kubernetes/field-error.ts";
import { invalid } from "#api/validation/rule.ts";
import { jsonEqual } from "#util/json.ts";
import { under } from "../compile/field-error.ts";
import { plainTriggers } from "../plain/triggers.ts";
import {
  compileInputs,
  type InputPlan,
  type InputsResult,
  type InputValue,
  inputValues,
  roundingErrors,
  storedInput,
} from "./inputs.ts";

type RawInputs = Readonly<Record<string, unknown>>;

/** Returns the values that a WorkflowRun was given, by name. All code reads the inputs through this function. */
export const givenInputs = ({ spec, status }: Pick<WorkflowRun, "spec" | "status">): RawInputs =>
  status?.inputs ?? spec.inputs ?? {};

/** Builds a WorkflowRun's `inputs` context. */
export function inputsOfRun(inputs: ReadonlyMap<string, InputPlan>, run: WorkflowRun): InputsResult {
  return inputValues(inputs, givenInputs(run), usedBy(run), "spec.inputs");
}

/**
 * Returns the values that the jobs of a run see, including all defaults. For invalid inputs, returns the given values.
 */
export function effectiveInputs(workflow: WorkflowSpec, run: WorkflowRun): RawInputs {
  const { inputs } = compileInputs(plainTriggers(workflow).inputs, "spec.inputs");
  const result = inputsOfRun(inputs, run);
  return result.ok ? result.values : givenInputs(run);
}

export type Override =
  | {
      readonly ok: true;
      /** The WorkflowRun's new given values. */
      readonly given: RawInputs;
      /** The new `inputs` context. */
      readonly values: Readonly<Record<string, InputValue>>;
      /** Names of the inputs whose values changed. */
      readonly changed: ReadonlySet<string>;
    }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/**
 * Overrides some inputs of a WorkflowRun.
 *
 * @param inputs the inputs that its Workflow declares
 * @param path the path of the overrides, for messages
 */
export function overrideInputs(
  inputs: ReadonlyMap<string, InputPlan>,
  run: WorkflowRun,
  overrides: RawInputs,
  path: string,
): Override {
  if (run.spec.workflowRef === undefined) {
    const message = `WorkflowRun "${run.metadata.name}" defines its jobs inline, so it has no inputs`;
    const advice = "Remove inputs, or create a WorkflowRun that references a Workflow.";
    const errors = Object.keys(overrides).map((name) => invalid(under(path, name), message, advice));
    return errors.length > 0 ? { ok: false, errors } : { ok: true, given: {}, values: {}, changed: new Set() };
  }

  const before = inputsOfRun(inputs, run);
  const after = inputValues(inputs, { ...givenInputs(run), ...overrides }, usedBy(run), path);
  const errors = [...(after.ok ? [] : after.errors), ...roundingErrors(inputs, overrides, path)];
  if (!after.ok || errors.length > 0) return { ok: false, errors };

  const { values } = after;
  const typed = Object.keys(overrides).map((name) => [name, storedInput(values[name])] as const);
  const given = { ...givenInputs(run), ...Object.fromEntries(typed) };
  const old = before.ok ? before.values : {};
  const changed = new Set(Object.keys(values).filter((name) => !jsonEqual(old[name], values[name])));
  return { ok: true, given, values, changed };
}

const usedBy = ({ spec }: WorkflowRun): string => `Workflow "${spec.workflowRef?.name ?? ""}"`;
