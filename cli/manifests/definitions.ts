/** Stores the definitions of files in a persistent cluster, and describes what happened to them. */

import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { batches, functions, runtimes, workflows } from "#api/resources.ts";
import { namespaces } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { calledFirst } from "#sdk/definitions/order.ts";
import { beforeUpload, createIfMissing, dryRunClient, type StoreResult } from "#sdk/definitions/store.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { distinguishingInputs } from "../output/schedule-inputs.ts";
import { type Manifest, nameOf } from "./manifest.ts";
import { withFilePosition } from "./rejection.ts";
import type { Sources } from "./sources.ts";

export interface SubmitDeps {
  readonly client: Client;
  readonly sources: Sources;
  /** Called with each line for the user. */
  note(text: string): void;
  /** Checks a run that the cluster would accept, before anything is uploaded or stored. */
  checkRun?(run: WorkflowRun): Promise<void>;
}

/** Stores a definition, and returns the lines that describe the result. */
export type Store = (manifest: Manifest, client: Client) => Promise<string[]>;

/**
 * Lets the cluster validate definitions, and returns the definitions that remain to be stored. Only missing namespaces
 * are created, because the cluster cannot validate their objects otherwise.
 */
export async function validateDefinitions(
  definitions: readonly Manifest[],
  store: Store,
  { client, note }: SubmitDeps,
): Promise<Manifest[]> {
  const remaining: Manifest[] = [];
  const hasRuntime = definitions.some(({ resource }) => resource.kind === runtimes.kind);
  for (const manifest of definitions) {
    const { kind } = manifest.resource;
    if (kind === namespaces.kind && (await withFilePosition(manifest, () => createIfMissing(manifest, client)))) {
      note(`${nameOf(manifest)} created`);
      continue;
    }

    remaining.push(manifest);
    // Admission would compare these kinds with the previous version of their Runtime.
    if (hasRuntime && (kind === functions.kind || kind === batches.kind)) continue;

    await withFilePosition(manifest, () => store(beforeUpload(manifest), dryRunClient(client)));
  }

  return remaining;
}

export async function storeDefinitions(
  definitions: readonly Manifest[],
  store: Store,
  { client, note }: SubmitDeps,
): Promise<void> {
  for (const manifest of calledFirst(definitions)) {
    for (const line of await withFilePosition(manifest, () => store(manifest, client))) note(line);
  }
}

/** Describes a stored definition, including the triggers that will now start runs. */
export function describeStored(manifest: Manifest, { outcome, stored }: StoreResult): string[] {
  const summary = `${nameOf(manifest)} ${outcome}`;
  if (manifest.resource.kind !== workflows.kind) return [summary];

  const { schedule, webhook } = plainTriggers((stored as Workflow).spec);
  const entries = schedule.map((entry) => {
    const { cron, suspend, timezone = "UTC", timeZone = timezone } = entry;
    const state = suspend ? "is suspended; to resume it, set suspend to false" : "is active";
    return `  schedule "${cron}" (${timeZone})${distinguishingInputs(entry, schedule)} ${state}`;
  });
  return [summary, ...entries, ...(webhook ? ["  webhook is active"] : [])];
}
