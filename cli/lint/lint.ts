import type { Runtime } from "#api/kinds/runtime.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { actions, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { namespaces } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import type { FieldError } from "#workflows/compile/field-error.ts";
import { compileWorkflow, workflowErrors } from "#workflows/compile/workflow.ts";
import type { CompileOptions } from "#workflows/plan.ts";
import { runtimeLanguage } from "#workflows/script/language.ts";
import { withPlaceholderSource } from "#workflows/source/source.ts";
import { templatesOf } from "#workflows/templates/collect-templates.ts";
import { literalVariableWarnings } from "#workflows/warnings/literal-variables.ts";
import { programWarnings } from "#workflows/warnings/program-inputs.ts";
import { unquotedWarnings } from "#workflows/warnings/unquoted.ts";
import { unsavedCacheWarnings } from "#workflows/warnings/unsaved-caches.ts";
import { withBuiltInRuntimes } from "../local/built-in-runtimes.ts";
import { isBuiltInRuntime } from "../local/runtimes.ts";
import { rankOf } from "../manifests/kinds.ts";
import type { Manifest } from "../manifests/manifest.ts";
import { isSamePosition, type Problem } from "../manifests/problem.ts";
import { missingReferences } from "../manifests/references.ts";
import { fieldProblem, rejectionProblems } from "../manifests/rejection.ts";
import { admissionProblems } from "./admission-warnings.ts";
import type { ValidationServer } from "./server.ts";

/** A lint result. Warnings cover things that the files cannot settle, such as names that may exist in the cluster. */
export interface Finding extends Problem {
  readonly severity: "error" | "warning";
}

/**
 * Validates manifests as an otherwise empty cluster would, and checks each workflow against the other objects in the
 * files.
 *
 * @param server an empty cluster, in which the valid objects are created
 */
export async function lint(manifests: readonly Manifest[], server: ValidationServer): Promise<Finding[]> {
  const errors: Problem[] = [];
  const validManifests: Manifest[] = [];
  for (const manifest of manifests.toSorted((a, b) => rankOf(a.resource) - rankOf(b.resource))) {
    const admitted = await admit(manifest, server.client);
    if (Array.isArray(admitted)) errors.push(...admitted);
    else validManifests.push(admitted);
  }

  for (const manifest of validManifests) errors.push(...crossManifestProblems(manifest, validManifests));
  const likelyMistakes = validManifests.flatMap((manifest) =>
    findLikelyMistakes(manifest, validManifests).map((mistake) => fieldProblem(manifest, mistake)),
  );
  // A workflow can use a template that comes later in the files, so admission is asked again when all objects exist.
  for (const manifest of validManifests) {
    const problems = await admissionProblems(manifest, validManifests, server);
    likelyMistakes.push(...problems.filter((problem) => !errors.some((error) => isSamePosition(error, problem))));
  }

  // A rejected object is still defined, so references to it are not reported as missing.
  const warnings = missingReferences(withBuiltInRuntimes(manifests)).filter(
    (missing) => !errors.some((error) => error.file === missing.file && error.line === missing.line),
  );
  const firstMentions = [...Map.groupBy(warnings, ({ message }) => message).values()].flatMap((manifests) =>
    manifests.slice(0, 1),
  );
  return [
    ...errors.map((problem) => ({ ...problem, severity: "error" as const })),
    ...[...firstMentions, ...likelyMistakes].map((problem) => ({ ...problem, severity: "warning" as const })),
  ];
}

/** Returns the manifest as the server stores it, which is without empty keys, or the reasons for its rejection. */
async function admit(manifest: Manifest, client: Client): Promise<Manifest | Problem[]> {
  const { resource, object } = manifest;
  const { namespace } = object.metadata;
  if (namespace !== undefined)
    await client
      .of(namespaces)
      .create({ metadata: { name: namespace } })
      .catch(ignoreAlreadyExists);

  try {
    const stored = await client.of(resource).create(asUploaded(manifest), { fieldValidation: "Strict" });
    return { ...manifest, object: { ...object, ...stored, metadata: object.metadata } };
  } catch (error) {
    // The namespace may have been created for an earlier object. Duplicates were reported when the files were read.
    return isAlreadyExists(error) ? manifest : rejectionProblems(manifest, error);
  }
}

/** Admission rejects `source.path`, which krt replaces when it uploads the folder. */
function asUploaded({ resource, object }: Manifest): Manifest["object"] {
  const { spec } = object as Partial<Workflow>;
  if (resource.kind !== workflows.kind || !spec) return object;

  const workflow = { ...object, spec: withPlaceholderSource(spec) };
  return workflow;
}

function ignoreAlreadyExists(error: unknown): undefined {
  if (!isAlreadyExists(error)) throw error;
  return undefined;
}

/** Checks a workflow that is valid in isolation against the Actions, Workflows and Runtimes in the files. */
function crossManifestProblems(manifest: Manifest, manifests: readonly Manifest[]): Problem[] {
  const { resource, object } = manifest;
  const where = whereIn(manifests, object.metadata.namespace);
  const errors = (): readonly FieldError[] => {
    if (resource.kind === workflows.kind) return workflowErrors((object as unknown as Workflow).spec, where);

    const { jobs } = resource.kind === workflowRuns.kind ? (object as unknown as WorkflowRun).spec : {};
    return jobs === undefined ? [] : workflowErrors({ jobs }, where);
  };

  return errors().map((error) => fieldProblem(manifest, error));
}

/** Finds constructs that are valid, but may not do what the author intended. Admission does not check for them. */
function findLikelyMistakes(manifest: Manifest, manifests: readonly Manifest[]): FieldError[] {
  const { resource, object } = manifest;
  if (resource.kind === actions.kind) return literalVariableWarnings(object.spec);
  if (resource.kind !== workflows.kind && resource.kind !== workflowRuns.kind) return [];

  const where = whereIn(manifests, object.metadata.namespace);
  const { jobs } = (object as unknown as WorkflowRun).spec;
  if (jobs === undefined) return [];

  const spec = resource.kind === workflows.kind ? (object as unknown as Workflow).spec : { jobs };
  const compiled = compileWorkflow(spec, where);
  // A Runtime that the files do not define probably has the language of the built-in Runtime with its name.
  const languageOf = (name: string) => where.languageOf?.(name) ?? (isBuiltInRuntime(name) ? name : undefined);
  const likely = workflowErrors(spec, where).length === 0 ? workflowErrors(spec, { ...where, languageOf }) : [];
  const unquoted = compiled.ok ? unquotedWarnings(compiled.plan, where) : [];
  const programs = compiled.ok ? programWarnings(compiled.plan, where) : [];
  const caches = compiled.ok ? unsavedCacheWarnings(compiled.plan) : [];
  return [...likely, ...unquoted, ...programs, ...caches, ...literalVariableWarnings(spec)];
}

function whereIn(manifests: readonly Manifest[], namespace: string | undefined): CompileOptions {
  // The server has accepted these objects, so they match their types.
  const objectsOfKind = <T>(kind: string) =>
    manifests
      .filter(({ resource, object }) => resource.kind === kind && object.metadata.namespace === namespace)
      .map(({ object }) => object as unknown as T);
  const languages = new Map(
    objectsOfKind<Runtime>(runtimes.kind).map(({ metadata, spec }) => [metadata.name, runtimeLanguage(spec)]),
  );
  return {
    path: "spec",
    languageOf: (name) => languages.get(name),
    templates: templatesOf({
      workflows: objectsOfKind<Workflow>(workflows.kind),
      actions: objectsOfKind<Action>(actions.kind),
    }),
  };
}
