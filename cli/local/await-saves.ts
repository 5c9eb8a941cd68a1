import { persistentWorkspaces } from "#api/resources.ts";
import { pendingSave } from "#api/workspaces/save.ts";
import type { Client } from "#kube/resource.ts";
import { sleep } from "#system/ports.ts";
import type { Environment } from "../environment.ts";

const pollIntervalMs = 200;

/**
 * Waits for the workspaces that are being saved. Their Pods may already be terminating, and would not return after a
 * restart of the cluster. Returns one line for each workspace that was not saved before the signal was aborted.
 */
export async function awaitSaves(client: Client, env: Environment, signal: AbortSignal): Promise<string[]> {
  let names: string[] = [];
  while (!signal.aborted) {
    const { items } = await client.of(persistentWorkspaces).list({ signal });
    const saving = items.filter(({ status }) => pendingSave(status) !== undefined);
    if (saving.length === 0) return [];
    if (names.length === 0) env.err.write("Waiting until the files of workspaces are saved\n");

    names = saving.map(({ metadata }) => metadata.name);
    await sleep(env.clock, pollIntervalMs, signal);
  }

  return names.map((name) => `workspace ${name}: the save did not finish in time`);
}
