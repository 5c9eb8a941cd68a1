/** Validates `spec.github.workflows`. The CRD has no schema for the specs, because that would slow down every status write. */
import { Ajv, type ValidateFunction } from "ajv";
import { type FieldError, fieldPath } from "#api/field-error.ts";
import { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { invalid } from "#api/validation/rule.ts";
import { asSubmitted } from "#workflows/submitted.ts";
import type { Lookups } from "./lookups.ts";

const pathOf = (name: string) => fieldPath("spec", "github", "workflows", name);

let validate: ValidateFunction | undefined;

export function submittedSchemaErrors({ spec }: WorkflowRun): FieldError[] {
  return Object.entries(spec.github?.workflows ?? {}).flatMap(([name, given]) => {
    validate ??= new Ajv({ strict: false, validateFormats: false }).compile({
      ...WorkflowSpec,
      required: ["jobs", "github"],
    });
    if (validate(given)) return [];
    const { instancePath = "", message } = validate.errors?.[0] ?? {};
    const problem = `spec${instancePath.replaceAll("/", ".")} ${message}`;
    return [invalid(pathOf(name), problem, "Use the spec that krt workflow import prints.")];
  });
}

/** Returns lookups that prefer the submitted specs, and a function that reports the specs that were never looked up. */
export function withSubmitted(run: WorkflowRun, stored: Lookups): { lookups: Lookups; unusedErrors(): FieldError[] } {
  const unused = new Set(Object.keys(run.spec.github?.workflows ?? {}));
  const workflow: Lookups["workflow"] = async (namespace, name) => {
    unused.delete(name);
    return asSubmitted(run, await stored.workflow(namespace, name));
  };
  return {
    lookups: { ...stored, workflow },
    unusedErrors: () =>
      [...unused].map((name) => invalid(pathOf(name), "the run does not use this Workflow", "Remove it.")),
  };
}
