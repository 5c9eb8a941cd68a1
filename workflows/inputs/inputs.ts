import { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ActionSpec } from "#api/kinds/workflow.ts";
import { checkSchema } from "#api/schema/check.ts";
import { invalid, required } from "#api/validation/rule.ts";
import { isObject, jsonBytes } from "#util/json.ts";
import { isLongNumber, isRounded } from "#util/rounding.ts";
import { type FieldError, listOf, under } from "../compile/field-error.ts";
import { truthWords } from "../compile/yaml-words.ts";

type InputSpecs = NonNullable<ActionSpec["inputs"]>;

/** The JSON value of an input. */
export type InputValue = string | number | boolean | ArtifactRef;

/** A declared input. */
export interface InputPlan {
  /** A choice is one of the strings in `options`. */
  readonly type: "string" | "number" | "boolean" | "choice" | "artifact";
  readonly required: boolean;
  /** A value of the declared type. */
  readonly default?: InputValue;
  readonly options?: readonly string[];
  readonly description?: string;
}

/** The maximum length of an input, which becomes a script variable. */
export const maxInputLength = 32_768;

/** Compiles the declarations of a Workflow or an Action. */
export function compileInputs(
  specs: InputSpecs | undefined,
  path: string,
  { allowAnyName = false } = {},
): { inputs: Map<string, InputPlan>; errors: FieldError[] } {
  const inputs = new Map<string, InputPlan>();
  const errors: FieldError[] = [];
  for (const [name, spec] of Object.entries(specs ?? {})) {
    const at = under(path, name);
    const { type = "string", required: must = false, options, description, default: rawDefault } = spec;
    const unquoted = truthWords.get(name);
    if (!allowAnyName && (unquoted !== undefined || !inputName.test(name))) {
      const advice =
        unquoted === undefined
          ? "Use only letters, digits, - and _, and start with a letter or _."
          : `YAML reads the unquoted keys ${unquoted.join(", ")} as ${name}. Put quotes around the key.`;
      errors.push(invalid(at, `"${name}" is not a valid input name`, advice));
    }

    if (type === "choice" && (options ?? []).length === 0) {
      errors.push(
        required(under(at, "options"), "an input of type choice must have options", "List the allowed values."),
      );
    } else if (type !== "choice" && options !== undefined) {
      errors.push(
        invalid(
          under(at, "options"),
          `an input of type ${type} cannot have options`,
          "Set type: choice, or remove options.",
        ),
      );
    }

    const base: InputPlan = {
      type,
      required: must,
      ...(options === undefined ? {} : { options }),
      ...(description === undefined ? {} : { description }),
    };
    const fallback =
      rawDefault === undefined ? undefined : type === "artifact" ? noArtifactDefault : convertInput(rawDefault, base);
    if (fallback?.ok === false) errors.push(invalid(under(at, "default"), fallback.message, fallback.advice));

    inputs.set(name, fallback?.ok === true ? { ...base, default: fallback.value } : base);
  }

  return { inputs, errors };
}

/** The same syntax as on GitHub. */
const inputName = /^[A-Za-z_][A-Za-z0-9_-]*$/;

export type ConversionResult =
  | { readonly ok: true; readonly value: InputValue }
  | { readonly ok: false; readonly message: string; readonly advice: string };

/** Admission checks the permission for a reference only in a WorkflowRun or a Retry. */
const noArtifactDefault: ConversionResult = {
  ok: false,
  message: "an artifact input cannot have a default",
  advice: "Remove it.",
};

/** The size limit of an artifact reference as JSON, which is more than its known fields need. */
const maxReferenceBytes = 8192;

function convertArtifact(value: unknown, displayValue: string): ConversionResult {
  const advice =
    "Upload a file or folder with the krt flag --upload NAME=PATH or with an SDK, or copy a reference from the status of a run.";
  if (!isObject(value) || jsonBytes(value) > maxReferenceBytes)
    return { ok: false, message: `${displayValue} is not an artifact reference`, advice };

  const problem = checkSchema({ ...ArtifactRef, additionalProperties: false }, value);
  if (problem !== undefined)
    return { ok: false, message: `invalid artifact reference: ${problem.field}: ${problem.message}`, advice };

  const ref = value as ArtifactRef;
  if (Object.keys(ref.location).join() === ref.driver.toLowerCase()) return { ok: true, value: ref };
  return { ok: false, message: "invalid artifact reference: location must match driver", advice };
}

/** Converts a value to the declared type. Strings are converted to numbers and booleans, and vice versa. */
export function convertInput(value: unknown, { type, options = [] }: InputPlan): ConversionResult {
  const displayValue =
    typeof value === "string" ? `"${value.slice(0, 80)}"` : (JSON.stringify(value) ?? "nothing").slice(0, 80);
  if (type === "artifact") return convertArtifact(value, displayValue);
  if (typeof value !== "string" && typeof value !== "number" && typeof value !== "boolean") {
    const advice =
      "Use a string, a number or a boolean. To pass a list or an object, encode it as a JSON string and read it with fromJSON(inputs.NAME).";
    return { ok: false, message: `${displayValue} is not a scalar value`, advice };
  }

  const text = String(value);
  if (text.length > maxInputLength) {
    const message = `the value has ${text.length} characters, but the limit is ${maxInputLength}`;
    return { ok: false, message, advice: "Pass long values as an artifact." };
  }

  switch (type) {
    case "string":
      return { ok: true, value: text };
    case "number": {
      const number = typeof value === "boolean" || text.trim() === "" ? Number.NaN : Number(text);
      if (Number.isFinite(number)) return { ok: true, value: number };
      return { ok: false, message: `${displayValue} is not a number`, advice: "Use a number, for example 3 or 1.5." };
    }
    case "boolean":
      for (const [truth, words] of truthWords) {
        if ([truth, ...words].includes(text.toLowerCase())) return { ok: true, value: truth === "true" };
      }

      return { ok: false, message: `${displayValue} is neither true nor false`, advice: "Use true or false." };
    case "choice":
      if (options.includes(text)) return { ok: true, value: text };
      return {
        ok: false,
        message: `${displayValue} is not one of the options`,
        advice: `Choose one of ${listOf(options)}.`,
      };
  }
}

/** Rejects the typed numbers that a conversion would round. Stored runs are not checked, because they must not change. */
export function roundingErrors(
  inputs: ReadonlyMap<string, InputPlan>,
  typed: Readonly<Record<string, unknown>>,
  path: string,
): FieldError[] {
  return Object.entries(typed).flatMap(([name, text]) => {
    if (inputs.get(name)?.type !== "number" || typeof text !== "string") return [];
    if (!/^[-+.\deE\s]+$/.test(text) || !Number.isFinite(Number(text)) || !isRounded(text)) return [];

    const advice = "Use fewer digits, or give the input the type string.";
    return invalid(under(path, name), `${text.slice(0, 80)} would be rounded to ${Number(text)}`, advice);
  });
}

/** Returns the form of a converted input for `spec.inputs`, where a long number must be a string. */
export const storedInput = <T>(value: T): T | string => (isLongNumber(value) ? String(value) : value);

/** Returns the value of an input that has neither a value nor a default, as on GitHub. */
function emptyValue({ type, options }: InputPlan): InputValue {
  switch (type) {
    case "string":
    case "artifact":
      return "";
    case "number":
      return 0;
    case "boolean":
      return false;
    case "choice":
      return options?.[0] ?? "";
  }
}

export type InputsResult =
  | { readonly ok: true; readonly values: Readonly<Record<string, InputValue>> }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/**
 * Builds the `inputs` context: the given values converted to their declared types, and defaults for the remaining
 * inputs.
 *
 * @param rawDefault the values by name, e.g. `spec.inputs` of a WorkflowRun or the strings in `with`
 * @param used the object that declares the inputs, for messages: `Workflow "ci"`
 * @param path the field path of the given values
 */
export function inputValues(
  inputs: ReadonlyMap<string, InputPlan>,
  provided: Readonly<Record<string, unknown>>,
  used: string,
  path: string,
): InputsResult {
  const errors: FieldError[] = [];
  const values: [string, InputValue][] = [];
  for (const name of Object.keys(provided)) {
    if (inputs.has(name)) continue;

    errors.push(
      invalid(under(path, name), `${used} has no input "${name}"`, `Available inputs: ${listOf(inputs.keys())}.`),
    );
  }

  for (const [name, input] of inputs) {
    if (Object.hasOwn(provided, name)) {
      const converted = convertInput(provided[name], input);
      if (converted.ok) values.push([name, converted.value]);
      else errors.push(invalid(under(path, name), converted.message, converted.advice));
    } else if (input.required && input.default === undefined) {
      const what = input.type === "artifact" ? "artifact input" : "input";
      errors.push(required(under(path, name), `${used} requires ${what} "${name}"`, "Give it a value."));
    } else values.push([name, input.default ?? emptyValue(input)]);
  }

  return errors.length > 0 ? { ok: false, errors } : { ok: true, values: Object.fromEntries(values) };
}
