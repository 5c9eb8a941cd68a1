/** Prepares a trial of a workflow file, or deploys the file. */

import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ClientDeps } from "#sdk/client-deps.ts";
import { packSources } from "#sdk/workflows/local-sources.ts";
import { type Definition, isTemplate, isWork, isWorkflow } from "./definition.ts";
import { WorkflowFileError } from "./errors.ts";
import { withNeededJobs } from "./needed-jobs.ts";
import { calledFirst } from "./order.ts";
import { readDefinitions } from "./read-file.ts";
import { beforeUpload, createIfMissing, createOrReplace, dryRunClient, readStored, type StoreResult } from "./store.ts";
import { asTrial, calledBy, usedTemplates } from "./trial.ts";

interface TrialOptions {
  readonly workflow?: string | undefined;
  readonly onlyJobs?: readonly string[] | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Adds the caller's settings, so that they are validated before anything is written. */
  withSettings(spec: WorkflowRunSpec): Promise<WorkflowRunSpec>;
}

const labelOf = ({ object: { kind, metadata } }: Definition) => `${kind}/${metadata.name ?? metadata.generateName}`;

/** Validates the file, creates its missing objects, uploads its sources, and returns the spec of the trial. */
export async function prepareTrial(file: string, options: TrialOptions, deps: ClientDeps): Promise<WorkflowRunSpec> {
  const { client, namespace } = deps.context;
  const definitions = await readDefinitions(file, namespace);
  const spec = chooseRun(file, definitions, options.workflow);
  const templates = await usedTemplates(spec, definitions, deps.context);
  const upload = await pack(file, withNeededJobs(templates, options.onlyJobs ?? spec.onlyJobs), deps, options.signal);
  const missing: Definition[] = [];
  for (const definition of definitions.filter((definition) => !isTemplate(definition) && !isWork(definition))) {
    if ((await readStored(definition, client)) !== undefined) continue;

    deps.route.requireApiServer(`creating ${labelOf(definition)}`);
    await createIfMissing(definition, dryRunClient(client));
    missing.push(definition);
  }

  const preview = await options.withSettings(asTrial(spec, templates.map(beforeUpload)));
  await dryRunClient(client)
    .of(workflowRuns)
    .create({ metadata: { namespace, generateName: "trial-" }, spec: preview });
  options.signal?.throwIfAborted();
  for (const definition of missing) await createIfMissing(definition, client);
  return asTrial(spec, await upload());
}

/** Selects the named Workflow, or else the file's WorkflowRun, or else the Workflow that no other Workflow calls. */
function chooseRun(file: string, definitions: readonly Definition[], wanted: string | undefined): WorkflowRunSpec {
  const work = definitions.filter(isWork);
  const other = work.find(({ resource }) => resource.kind !== workflowRuns.kind);
  if (other !== undefined) throw new WorkflowFileError(`${file}: ${labelOf(other)} is not a workflow; remove it`);

  const workflows = definitions.filter(isWorkflow).map(({ object }) => object);
  const names = workflows.map(({ metadata }) => metadata.name);
  const called = workflows.flatMap(({ spec }) => calledBy(spec));
  const selected = names.filter((name) => (wanted === undefined ? !called.includes(name) : name === wanted));
  const candidates =
    wanted === undefined && work.length > 0
      ? work.map(({ object }) => (object.spec ?? {}) as WorkflowRunSpec)
      : selected.map((name) => ({ workflowRef: { name } }));
  const [chosen] = candidates;
  if (chosen !== undefined && candidates.length === 1) return chosen;

  const advice = names.length > 0 ? `set workflow to one of ${names.join(", ")}` : "define one Workflow or WorkflowRun";
  throw new WorkflowFileError(`${file}: found ${candidates.length} workflows to run; ${advice}`);
}

export async function deployFile(file: string, deps: ClientDeps): Promise<Record<string, StoreResult["outcome"]>> {
  deps.route.requireApiServer("deploying a workflow file");
  const { client, namespace } = deps.context;
  const allDefinitions = await readDefinitions(file, namespace);
  if (!allDefinitions.some(isTemplate))
    throw new WorkflowFileError(`${file}: there is no Workflow or Action to deploy`);

  const definitions = allDefinitions.filter((each) => !isWork(each));
  const upload = await pack(file, definitions.filter(isTemplate), deps);
  for (const definition of definitions) await createOrReplace(beforeUpload(definition), dryRunClient(client));
  const outcomes: Record<string, StoreResult["outcome"]> = {};
  async function store(definition: Definition): Promise<void> {
    outcomes[labelOf(definition)] = (await createOrReplace(definition, client)).outcome;
  }

  // Uploads need the Runtimes of the file, and can fail, so the templates are stored last.
  for (const definition of definitions.filter((definition) => !isTemplate(definition))) await store(definition);
  for (const template of calledFirst(await upload())) await store(template);
  for (const work of allDefinitions.filter(isWork)) outcomes[labelOf(work)] = "skipped";
  return outcomes;
}

/** Packs the source folders, and returns a function that uploads them. */
async function pack(
  file: string,
  templates: readonly Definition[],
  { context, route }: ClientDeps,
  signal?: AbortSignal,
): Promise<() => Promise<Definition[]>> {
  const sources = await packSources(templates.map(({ object }) => ({ object, file })));
  return async () => {
    const uploaded: Definition[] = [];
    for (const { resource, object, neededJobs } of templates) {
      const uploadContext = { ...context, upload: route.upload, signal, neededJobs };
      uploaded.push({ resource, object: await sources.upload(object, uploadContext) });
    }

    return uploaded;
  };
}
