import type { Workflow } from "#api/kinds/workflow.ts";
import { formatFieldError } from "#api/kubernetes/field-error.ts";
import { workflows } from "#api/resources.ts";
import { compileInputs, inputValues, roundingErrors, storedInput } from "#workflows/inputs/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { member } from "../manifests/members.ts";
import type { Execution, Plan, Uploads } from "../manifests/plan.ts";
import { ManifestError } from "../manifests/problem.ts";

/** The `NAME=VALUE` pairs from the command line. */
export type RawInputs = Readonly<Record<string, string>>;

/**
 * Converts the given strings to the input types that the Workflow declares, such as numbers and booleans.
 *
 * @param before existing inputs, e.g. from the file; the given values override them
 * @param uploaded the inputs that get their values from `--upload` later
 * @throws CliError that lists every invalid input
 */
export function typedInputs(
  { metadata, spec }: Pick<Workflow, "metadata" | "spec">,
  rawInputs: RawInputs,
  before: Readonly<Record<string, unknown>> = {},
  uploaded: readonly string[] = [],
): Record<string, unknown> {
  const { inputs } = compileInputs(plainTriggers(spec).inputs, "spec.inputs");
  const used = `Workflow ${metadata.name}`;
  for (const name of uploaded) {
    const input = inputs.get(name);
    if (input?.type !== "artifact") {
      const advice = "Declare the input with type: artifact, or use --set to pass a value.";
      throw new CliError(`--upload: ${used} has no artifact input "${name}"`, { advice });
    }

    inputs.set(name, { ...input, required: false });
  }

  const wanted = { ...before, ...rawInputs };
  const result = inputValues(inputs, wanted, used, "inputs");
  const errors = [...(result.ok ? [] : result.errors), ...roundingErrors(inputs, rawInputs, "inputs")];
  if (!result.ok || errors.length > 0) {
    const unknown = Object.keys(rawInputs).find((name) => !inputs.has(name));
    const [missing] =
      [...inputs].find(
        ([name, input]) => input.required && input.default === undefined && !Object.hasOwn(wanted, name),
      ) ?? [];
    const advice =
      (unknown && suggestion(unknown, inputs.keys())) ??
      (missing && addFlag(missing, inputs.get(missing)?.type === "artifact"));
    throw new CliError(`invalid inputs for ${used}`, {
      details: errors.map((error) => formatFieldError(error).replace(/^inputs[.[]?/, "")),
      ...(advice === undefined ? {} : { advice }),
    });
  }

  const typed = (name: string): [string, unknown] => [name, storedInput(result.values[name])];
  // Defaults are left to the cluster, which has the Workflow that is run.
  return { ...before, ...Object.fromEntries(Object.keys(rawInputs).map(typed)) };
}

const addFlag = (name: string, isArtifact: boolean) =>
  isArtifact ? `Add --upload ${name}=PATH.` : `Add --set ${name}=VALUE.`;

/**
 * Returns the plan with the given inputs set on its WorkflowRuns.
 *
 * @throws CliError if no WorkflowRun refers to a Workflow in the files, or if an input is invalid
 */
export function withInputs(plan: Plan, rawInputs: RawInputs, uploads?: Uploads): Plan {
  if (Object.keys(rawInputs).length === 0 && uploads === undefined) return plan;

  let set = 0;
  const executions = plan.executions.map((execution): Execution => {
    const workflow = execution.kind === "WorkflowRun" ? workflowOf(plan, execution) : undefined;
    if (execution.kind !== "WorkflowRun" || workflow === undefined) return execution;

    set++;
    const { object } = execution;
    const inputs = typedInputs(workflow, rawInputs, object.spec.inputs ?? {}, uploads?.names);
    return { ...execution, ...(uploads && { uploads }), object: { ...object, spec: { ...object.spec, inputs } } };
  });
  if (set > 0) return { ...plan, executions };
  throw new CliError(
    `${uploads ? "--upload" : "--set"} applies only to Workflows, but the files do not run a Workflow`,
    {
      advice: "Include the file that defines the Workflow, or set the values in the manifest.",
    },
  );
}

/**
 * Rethrows an error. If the API server rejected a WorkflowRun because an input is missing, adds the flag that sets the
 * input.
 */
export function rethrowWithInputAdvice(error: unknown): never {
  if (!(error instanceof ManifestError)) throw error;

  const [, artifact, name] =
    /: Workflow(?:Run)? \S+ spec\.inputs\S* .* requires (artifact )?input "([^"]+)"/.exec(error.message) ?? [];
  throw name === undefined ? error : new ManifestError(error.problems, addFlag(name, artifact !== undefined));
}

function workflowOf(plan: Plan, { object }: Execution & { kind: "WorkflowRun" }): Workflow | undefined {
  const name = member(object.spec, "workflowRef", "name");
  const found = plan.definitions.find(
    (manifest) =>
      manifest.resource.kind === workflows.kind &&
      manifest.object.metadata.name === name &&
      manifest.object.metadata.namespace === object.metadata.namespace,
  );
  // The API server validates the Workflow later, and rejects invalid input declarations.
  return found?.object as unknown as Workflow | undefined;
}
