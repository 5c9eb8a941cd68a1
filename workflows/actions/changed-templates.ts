/**
 * A Retry uses the run's snapshot, which surprises a user who has just deployed a fix. This module finds what has
 * changed.
 */

import { withRunNumbers } from "#api/github/run-numbers.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { actions, workflows } from "#api/resources.ts";
import { type ControllerRevision, controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client, ResourceType } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { jsonEqual } from "#util/json.ts";
import { plainTriggers } from "../plain/triggers.ts";
import { type FrozenTemplate, readTemplateSnapshot } from "../templates/snapshot.ts";

/** Reads the snapshot of a run that is in the cluster. */
export async function readRevision(
  client: Client,
  { metadata, status }: WorkflowRun,
): Promise<ControllerRevision | undefined> {
  const ref = status?.snapshotRef;
  return ref && ignoreNotFound(client.of(controllerRevisions).get({ ...ref, namespace: metadata.namespace }));
}

/** Returns the Workflows and Actions that differ from a top-level run's snapshot, such as `Workflow sales`. */
export async function readChangedTemplates(
  client: Client,
  run: WorkflowRun,
  revision: ControllerRevision | undefined,
): Promise<string[]> {
  const read = revision && readTemplateSnapshot(revision, run);
  if (!read?.ok) return [];

  const { snapshot } = read;

  async function ifChanged<T extends KubeObject & { readonly spec: unknown }>(
    resource: ResourceType<T>,
    { name, uid, generation, spec }: FrozenTemplate<T["spec"]>,
    relevantPart: (spec: T["spec"]) => unknown,
  ): Promise<string[]> {
    // The definitions of a trial were never stored.
    if (uid === "") return [];

    const live = await client.of(resource).get({ name, namespace: run.metadata.namespace }).catch(ignoreUnreadable);
    if (live === undefined || (live.metadata.uid === uid && live.metadata.generation === generation)) return [];
    return jsonEqual(relevantPart(live.spec), relevantPart(spec)) ? [] : [`${resource.kind} ${name}`];
  }

  const frozenWorkflows = [snapshot.workflow, ...snapshot.workflows].filter((frozen) => frozen !== undefined);
  const changed = await Promise.all([
    ...frozenWorkflows.map((frozen) => ifChanged(workflows, frozen, executedPart)),
    ...snapshot.actions.map((frozen) => ifChanged(actions, frozen, (spec) => spec)),
  ]);
  return changed.flat();
}

/** A user can retry a run whose Workflow was deleted, and needs no permission to read the Workflow. */
function ignoreUnreadable(error: unknown): undefined {
  if (isNotFound(error) || isForbidden(error)) return undefined;
  throw error;
}

/**
 * Leaves out what cannot affect a started run, such as a paused schedule, and the run's number, which only a snapshot
 * has.
 */
function executedPart(spec: WorkflowSpec): unknown {
  const { on: _on, true: _alias, ...rest } = withRunNumbers(spec, "", 0);
  const { inputs, outputs, artifactOutputs } = plainTriggers(spec);
  const { commit: _commit, ...source } = spec.source ?? {};
  return { ...rest, source, inputs, outputs, artifactOutputs: Object.fromEntries(artifactOutputs) };
}
