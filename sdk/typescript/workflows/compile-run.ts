/** Compiles runs on the client, as the controller does. */

import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { actions, workflows } from "#api/resources.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { ClientContext } from "#sdk/context.ts";
import { inSlices } from "#system/in-slices.ts";
import { type CompiledRun, compilingRun, storedDefinition } from "#workflows/reuse/compiled-run.ts";
import { collectTemplates, templatesOf } from "#workflows/templates/collect-templates.ts";
import { submittedFinder } from "#workflows/templates/submitted.ts";

type Context = Pick<ClientContext, "client" | "clock">;

/** Compiles a run that does not exist yet. Returns undefined if its definition or its inputs are invalid. */
export async function compileNewRun(run: WorkflowRun, { client, clock }: Context): Promise<CompiledRun | undefined> {
  const { namespace } = run.metadata;
  const finder = submittedFinder(run, {
    workflow: (name) => ignoreNotFound(client.of(workflows).get({ name, namespace })),
    action: (name) => ignoreNotFound(client.of(actions).get({ name, namespace })),
  });

  const { jobs, workflowRef } = run.spec;
  const spec = workflowRef ? (await finder.workflow(workflowRef.name))?.spec : jobs && { jobs };
  if (spec === undefined) return undefined;

  const used = await collectTemplates(spec.jobs, finder, "spec.jobs");
  return used.ok ? inSlices(compilingRun(run, { spec, templates: templatesOf(used) }), clock) : undefined;
}

/** Compiles a top-level run from its snapshot. Returns undefined if the snapshot is lost. */
export async function compileStartedRun(
  run: WorkflowRun,
  { client, clock }: Context,
): Promise<CompiledRun | undefined> {
  const { metadata, status } = run;
  const ref = status?.snapshotRef;
  const revision = isFromArchive(run)
    ? (await readArchivedFamily(client, metadata)).snapshot
    : ref && (await ignoreNotFound(client.of(controllerRevisions).get({ ...ref, namespace: metadata.namespace })));

  const definition = storedDefinition(run, revision);
  return definition && inSlices(compilingRun(run, definition), clock);
}
