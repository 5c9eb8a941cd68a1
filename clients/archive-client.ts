/** Reads objects that have left the cluster from the Archive API. */

import {
  type ArchivedFamily,
  archivable,
  archivedResource,
  archivedWorkflowRuns,
  maxArchivePage,
} from "#api/archive/api.ts";
import { hasArchiveFinalizer } from "#api/archive/state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { apiVersion } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { ControllerRevision } from "#kube/builtin.ts";
import { type Client, type ListOptions, type ObjectRef, pathOf, type ResourceType } from "#kube/resource.ts";
import { isForbidden, isNotFound, StatusError } from "#kube/transport.ts";
import { type Clock, sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";

/** @throws StatusError 404 if the archive does not contain the object */
export type GetArchived = <T extends KubeObject>(
  resource: ResourceType<T>,
  ref: ObjectRef,
  signal?: AbortSignal,
) => Promise<T>;

/**
 * Returns a client whose `get` reads the archive if the cluster does not have the object. Without an archive, or
 * without permission to read it, the client behaves like the original.
 */
export function withArchive(
  client: Client,
  getArchived: GetArchived = (resource, ref, signal) => client.of(archivedResource(resource)).get(ref, signal),
): Client {
  return {
    transport: client.transport,
    of(resource) {
      const live = client.of(resource);
      const { group, kind } = resource;
      if (!archivable.some((candidate) => candidate.group === group && candidate.kind === kind)) return live;

      const get: typeof live.get = (ref, signal) =>
        live.get(ref, signal).catch(async (missing: unknown) => {
          if (!(missing instanceof StatusError && missing.code === 404)) throw missing;

          try {
            return { ...(await getArchived(resource, ref, signal)), apiVersion, kind };
          } catch (error) {
            if (isNotFound(error) || isForbidden(error)) throw missing;
            if (kind === workflowRuns.kind || signal?.aborted) throw error;

            // Clients routinely look for Runs that do not exist yet, which must keep working while the database is
            // down.
            const message = `${missing.message} (could not check the archive: ${errorMessage(error)})`;
            throw new StatusError({ ...missing.status, message });
          }
        });
      return { ...live, get };
    },
  };
}

/** Reads the objects that were archived with a run. */
export function readArchivedFamily(
  { transport }: Client,
  { namespace, uid }: Pick<KubeObject["metadata"], "namespace" | "uid">,
): Promise<ArchivedFamily & { readonly snapshot?: ControllerRevision }> {
  return transport.request({
    method: "GET",
    path: pathOf(archivedWorkflowRuns, { namespace, name: uid, subresource: "record" }),
  });
}

/** Lists the newest archived runs, up to `limit`. The runs have no jobs. */
export async function listArchived(
  client: Client,
  { limit, ...selection }: Omit<ListOptions, "continue"> & { readonly limit: number },
): Promise<{ readonly items: WorkflowRun[]; readonly hasMore: boolean }> {
  const items: WorkflowRun[] = [];
  let token: string | undefined;
  do {
    const options = { ...selection, limit: Math.min(limit - items.length, maxArchivePage), continue: token };
    const page = await client.of(archivedWorkflowRuns).list(options);
    items.push(...page.items);
    token = page.metadata.continue || undefined;
  } while (token !== undefined && items.length < limit);

  return { items, hasMore: token !== undefined };
}

/**
 * Waits until a deleted run has been archived, so that its name is free again. The deletion has already succeeded, so
 * this gives up silently after about five seconds, or if the caller may not read the run.
 */
export async function waitForArchival({ transport }: Client, ref: ObjectRef, clock: Clock): Promise<void> {
  for (let polls = 0; polls < 100; polls++) {
    const run = await transport
      .request<WorkflowRun>({ method: "GET", path: pathOf(workflowRuns, ref) })
      .catch(() => {});
    if (!run?.metadata.deletionTimestamp || !hasArchiveFinalizer(run)) return;

    await sleep(clock, 50);
  }
}
