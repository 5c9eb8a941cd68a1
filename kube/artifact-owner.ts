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
  const { namespace = "" } = holder.metadata;
  const read = (name: string) => ignoreNotFound(client.of(workflowRuns).get({ namespace, name }, signal));
  let current: Run | WorkflowRun | undefined = holder;
  for (let level = 0; current !== undefined && level < maxCallers; level++) {
    const caller = callerOf(current);
    if (caller === undefined) return current;
    const named = await read(caller.name);
    // Names can repeat in the archive, which also finds a run by its UID.
    current = named === undefined || named.metadata.uid === caller.uid ? named : await read(caller.uid);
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
