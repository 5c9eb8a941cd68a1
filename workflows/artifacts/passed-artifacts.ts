/** The artifacts that a job passes to a Workflow, and that a Workflow returns. Only their references move. */

import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { invalid } from "#api/validation/rule.ts";
import { isObject } from "#util/json.ts";
import { under } from "../compile/field-error.ts";
import {
  type ArtifactReference,
  type ArtifactSource,
  checkArtifactName,
  compileSingleArtifact,
  type ReferenceContext,
} from "../compile/references.ts";
import type { ContextValues } from "../expressions/evaluate.ts";
import type { InputPlan } from "../inputs/inputs.ts";
import type { Uses } from "../templates/uses.ts";
import { memberOf } from "../values/values.ts";
import { type ArtifactFailure, resolveReference } from "./artifacts.ts";

/** Returns the inputs and artifacts that a Workflow takes, and the artifacts that its called Workflows return. */
export const artifactDeclarations = (inputs: ReadonlyMap<string, InputPlan>, uses: Uses) => ({
  artifactInputs: [...inputs].flatMap(([name, { type }]) => (type === "artifact" ? name : [])),
  artifactOutputsOf(workflow: string): string[] | undefined {
    const used = uses.workflow(workflow);
    return used.kind === "plan" ? [...(used.plan.artifactOutputs?.keys() ?? [])] : undefined;
  },
});

/**
 * Compiles the artifacts in a job's `with`. `handled` also names those that are invalid.
 *
 * @param declared the inputs of the called Workflow, if it is known
 */
export function compileArtifactArguments(
  job: string,
  provided: Readonly<Record<string, unknown>>,
  declared: ReadonlyMap<string, InputPlan> | undefined,
  { sources, scope, path, errors }: ReferenceContext,
): { artifacts: Map<string, ArtifactSource>; handled: string[] } {
  const artifacts = new Map<string, ArtifactSource>();
  const handled: string[] = [];
  for (const [name, value] of Object.entries(provided)) {
    const from = isObject(value) && Object.keys(value).length === 1 ? value.from : undefined;
    const type = declared?.get(name)?.type;
    if ((from === undefined && type !== "artifact") || declared?.has(name) === false) continue;

    handled.push(name);
    const at = under(path, name);
    if (type !== undefined && type !== "artifact") {
      errors.push(
        invalid(at, `input "${name}" has the type ${type}`, "Declare it with type: artifact, or pass a value."),
      );
    } else if (typeof from !== "string") {
      errors.push(
        invalid(at, `input "${name}" is an artifact`, "Use {from: jobs.JOB.artifacts.NAME} or {from: inputs.NAME}."),
      );
    } else {
      const source = compileSingleArtifact(from, job, { sources, scope, path: under(at, "from"), errors });
      if (source !== undefined) artifacts.set(name, source);
    }
  }

  return { artifacts, handled };
}

/** @param outputs the `from` of each output */
export function compileArtifactOutputs(
  outputs: ReadonlyMap<string, string>,
  { sources, scope, path, errors }: ReferenceContext,
): Map<string, ArtifactReference> {
  const references = new Map<string, ArtifactReference>();
  for (const [name, from] of outputs) {
    const violation = checkArtifactName(name);
    if (violation !== undefined) errors.push(invalid(under(path, name), violation.message, violation.advice));

    const at = under(path, name, "from");
    const source = compileSingleArtifact(from, undefined, { sources, scope, path: at, errors });
    if (source === undefined) continue;
    // Agents serve every artifact that a status lists, so a status must not list a reference that a user wrote.
    if ("input" in source)
      errors.push(invalid(at, "a Workflow cannot return its input", "Use jobs.JOB.artifacts.NAME."));
    else references.set(name, source);
  }

  return references;
}

/** Returns the artifact outputs that exist. A missing output is a failure only if its job succeeded. */
export function resolveArtifactOutputs(
  outputs: ReadonlyMap<string, ArtifactReference> | undefined,
  jobs: Readonly<Record<string, JobStatus>> | undefined,
  values: ContextValues,
): { artifacts?: Record<string, ArtifactRef>; failure?: ArtifactFailure } {
  const refs: [string, ArtifactRef][] = [];
  let failure: ArtifactFailure | undefined;
  for (const [name, reference] of outputs ?? []) {
    const job = memberOf(jobs, reference.job);
    // A job that failed can still return a file, such as the report of its tests.
    const found = resolveReference(reference, `output "${name}"`, jobs, values);
    if (!("ok" in found)) refs.push(...found.map(({ ref }): [string, ArtifactRef] => [name, { ...ref, name }]));
    else if (job?.phase === "Succeeded") failure ??= found;
  }

  return { ...(refs.length > 0 && { artifacts: Object.fromEntries(refs) }), ...(failure && { failure }) };
}
