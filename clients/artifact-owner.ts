import { type ArtifactLifetime, callerOf, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { isForbidden } from "#kube/transport.ts";

/** Hand-written owner references can form a cycle. No chain of calls is this long. */
export const maxCallers = 16;

/**
 * Reads the object from whose end the lifetime of a holder's artifacts counts. Returns undefined if that object was
 * deleted.
 *
 * @param client should also read the archive
 */
export async function readArtifactOwner(
  client: Client,
  holder: Run | WorkflowRun,
  signal?: AbortSignal,
): Promise<Run | WorkflowRun | undefined> {
  const caller = callerOf(holder);
  return caller === undefined ? holder : readTopLevelRun(client, holder.metadata.namespace ?? "", caller, signal);
}

/** Reads a WorkflowRun, or the top-level run that has called it. Returns undefined if one of them was deleted. */
export async function readTopLevelRun(
  client: Client,
  namespace: string,
  start: { readonly name: string; readonly uid: string },
  signal?: AbortSignal,
): Promise<WorkflowRun | undefined> {
  const read = (name: string) => ignoreNotFound(client.of(workflowRuns).get({ namespace, name }, signal));
  for (let level = 1, wanted = start; level < maxCallers; level++) {
    const named = await read(wanted.name);
    // Names can repeat in the archive, which also finds a run by its UID.
    const run = named === undefined || named.metadata.uid === wanted.uid ? named : await read(wanted.uid);
    const caller = run && callerOf(run);
    if (caller === undefined) return run;

    wanted = caller;
  }

  return undefined;
}

/** Returns the lifetime for display. It has no limit if the owner was deleted, or if the user may not read it. */
export async function readArtifactLifetime(client: Client, holder: Run | WorkflowRun): Promise<ArtifactLifetime> {
  const owner = await readArtifactOwner(client, holder).catch((error: unknown) =>
    isForbidden(error) ? undefined : Promise.reject(error),
  );
  return owner ? lifetimeOf(owner) : {};
}
