/**
 * Validates the definitions in `spec.trial` like stored Workflows and Actions. The CRD has no schema for them, because
 * that would slow down every status write.
 */
import { Ajv, type ErrorObject } from "ajv";
import { kinds } from "#api/crd/kinds.ts";
import { pruned } from "#api/crd/pruned.ts";
import type { ActionSpec, WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type FieldError, fieldPath } from "#api/kubernetes/field-error.ts";
import { patternAdvice } from "#api/schema/patterns.ts";
import { validateCreate } from "#api/validation/index.ts";
import { invalid } from "#api/validation/rule.ts";
import { type TrialDefinition, trialDefinitions } from "#api/workflows/trials.ts";
import { compilingAction, findingErrors } from "#workflows/compile/workflow.ts";
import { definitionWarnings } from "./definition-warnings.ts";
import type { Lookups } from "./lookups.ts";
import { warningText } from "./verdict.ts";

let ajv: Ajv | undefined;

/** Ajv compiles each schema once. */
function schemaErrors(schema: object, spec: unknown): ErrorObject[] {
  ajv ??= new Ajv({ strict: false, validateFormats: false });
  return ajv.validate(schema, spec) ? [] : (ajv.errors ?? []);
}

export function prepareTrialSchemas(): void {
  for (const { spec } of [kinds.Workflow, kinds.Action]) schemaErrors(spec, {});
}

export async function trialErrors(run: WorkflowRun, lookups: Lookups): Promise<FieldError[]> {
  const errors: FieldError[] = [];
  for (const definition of trialDefinitions(run.spec)) {
    for (const error of await definitionErrors(run, definition, lookups))
      errors.push({ ...error, path: error.path.replace(/^(spec|metadata\.name)/, () => definition.path) });
  }

  return errors;
}

/** Requires a run that has no {@link trialErrors}. */
export function trialWarnings(run: WorkflowRun): string[] {
  return trialDefinitions(run.spec).flatMap(({ kind, name, spec: definition }) => {
    const warnings =
      kind === "Workflow" ? definitionWarnings(pruned(definition, kinds[kind].spec) as WorkflowSpec) : [];
    return warnings.map((warning) => `${kind} ${name}: ${warningText(warning)}`);
  });
}

/** The paths of the errors are relative to a stored object. */
async function definitionErrors(
  run: WorkflowRun,
  { kind, name, spec: definition }: TrialDefinition,
  lookups: Lookups,
): Promise<readonly FieldError[]> {
  const schema = kinds[kind].spec;
  const unknown: FieldError[] = [];
  const spec = pruned(definition, schema, (path) =>
    unknown.push(invalid(fieldPath("spec", ...path), "unknown field", "Remove it, or correct its name.")),
  );
  if (unknown.length > 0) return unknown;

  const [violation] = schemaErrors(schema, spec);
  if (violation !== undefined) return [schemaError(violation)];

  const object = { metadata: { ...run.metadata, name }, spec };
  const errors = validateCreate(kind, object);
  if (errors.length > 0) return errors;
  if (kind === "Workflow") return lookups.inSlices(findingErrors(spec as WorkflowSpec));

  const compiled = await lookups.inSlices(compilingAction(spec as ActionSpec));
  return compiled.ok ? [] : compiled.errors;
}

function schemaError({ instancePath, keyword, params, message = "is invalid" }: ErrorObject): FieldError {
  const segments = instancePath
    .split("/")
    .slice(1)
    .map((segment) => segment.replaceAll("~1", "/").replaceAll("~0", "~"));
  const path = fieldPath("spec", ...segments);
  const type = "FieldValueInvalid";
  if (keyword === "enum") return { path, type, message: `must be one of ${params.allowedValues.join(", ")}` };
  if (keyword === "type") return { path, type, message: `must be of type ${params.type}` };

  const advice = keyword === "pattern" ? patternAdvice.get(params.pattern) : undefined;
  return advice === undefined ? { path, type, message } : invalid(path, "invalid value", advice);
}
