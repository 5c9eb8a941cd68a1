/** Runs files on a persistent cluster. A run carries the Workflows and Actions of the files, so none is stored. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { isTrial } from "#api/workflows/trials.ts";
import type { Client } from "#kube/resource.ts";
import { isTemplate } from "#sdk/definitions/definition.ts";
import { createIfMissing } from "#sdk/definitions/store.ts";
import { usedTemplates } from "#sdk/definitions/trial.ts";
import { type Store, type SubmitDeps, storeDefinitions, validateDefinitions } from "./definitions.ts";
import { type Manifest, nameOf } from "./manifest.ts";
import type { Execution, Plan } from "./plan.ts";
import { withFilePosition } from "./rejection.ts";
import { carrying, type ValidatedRun, validateRuns } from "./validate-runs.ts";

export interface SubmitOptions extends SubmitDeps {
  /** The command that deploys the same files, if the user should be told about it. */
  readonly deployCommand?: string | undefined;
}

/**
 * Makes a trial of each run that uses a Workflow or an Action from the files.
 *
 * @param isRequested whether the other runs become trials too
 */
export async function withTrials(plan: Plan, isRequested: boolean, client: Client): Promise<Plan> {
  async function marked(execution: Execution): Promise<Execution> {
    if (execution.kind === "Run") return execution;

    const { object } = execution;
    const scope = { client, namespace: object.metadata.namespace ?? "default" };
    if (!isRequested && (await usedTemplates(object.spec, plan.definitions, scope)).length === 0) return execution;
    return { ...execution, object: { ...object, spec: { ...object.spec, trial: object.spec?.trial ?? {} } } };
  }

  return { ...plan, executions: await Promise.all(plan.executions.map(marked)) };
}

/**
 * Validates a plan that {@link withTrials} has returned, and creates its missing objects and its WorkflowRuns.
 *
 * @throws ManifestError if the cluster rejects a manifest; StatusError for any other failure
 */
export async function submit(plan: Plan, options: SubmitOptions): Promise<WorkflowRun[]> {
  const { client, note, deployCommand } = options;
  const others = plan.definitions.filter((manifest) => !isTemplate(manifest));
  const definitions = await validateDefinitions(others, storeMissing, options);
  const validated = await validateRuns(plan, options);

  // Uploads need the Runtimes of the files.
  await storeDefinitions(definitions, storeMissing, options);
  const runs: { readonly manifest: Manifest; readonly object: WorkflowRun }[] = [];
  for (const run of validated) runs.push({ manifest: run.manifest, object: await withFiles(run, options) });

  if (runs.some(({ object }) => isTrial(object))) {
    const advice = deployCommand ? ` To deploy your files, run \`${deployCommand}\`.` : "";
    note(`Starting a trial, which stores no Workflow.${advice}`);
  }

  const created: WorkflowRun[] = [];
  for (const { manifest, object } of runs) {
    const create = () => client.of(workflowRuns).create(object, { fieldValidation: "Strict" });
    created.push(await withFilePosition(manifest, create));
  }

  return created;
}

/** Like {@link submit}, but only uploads the files of the runs, and creates nothing. */
export async function previewRuns(plan: Plan, deps: SubmitDeps): Promise<WorkflowRun[]> {
  const runs: WorkflowRun[] = [];
  for (const run of await validateRuns(plan, deps)) runs.push(await withFiles(run, deps));
  return runs;
}

const storeMissing: Store = async (manifest, client) => {
  const created = await createIfMissing(manifest, client);
  return [`${nameOf(manifest)} ${created ? "created" : "not updated, because a run only creates missing objects"}`];
};

/** Uploads the sources and the artifact inputs of a run, and returns the object to create. */
async function withFiles(
  { object, uploads, templates }: ValidatedRun,
  { client, sources }: SubmitDeps,
): Promise<WorkflowRun> {
  const uploaded: Manifest[] = [];
  for (const template of templates) uploaded.push(await sources.upload(template, client));
  const spec = carrying(object.spec, uploaded);
  const refs = await uploads?.send(spec, { client, namespace: object.metadata.namespace ?? "default" });
  return { ...object, spec: { ...spec, ...(refs && { inputs: { ...spec.inputs, ...refs } }) } };
}
