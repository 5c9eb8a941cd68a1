import type { Runtime } from "#api/kinds/runtime.ts";
import { objectKey } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { listedKeys } from "#api/runs/references.ts";
import type { Informer } from "#kube/informer.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound, StatusError, TransportError } from "#kube/transport.ts";
import type { Logger } from "#system/ports.ts";
import type { ClusterState } from "./decision-context.ts";
import type { PendingWrite, WriteResult } from "./pending-write.ts";
import { isApiFailure } from "./writer.ts";

export interface ListingDeps {
  readonly client: Client;
  readonly informer: Informer<Runtime>;
  readonly cluster: Pick<ClusterState, "podState">;
  readonly logger: Logger;
  /** Called for every failure that concerns the API server rather than the Run. */
  readonly onApiError: (error: StatusError | TransportError) => void;
}

/**
 * Prevents assigning a Run to a Pod that lacks a Secret, a ConfigMap or an artifact store only because the cached
 * Runtime is stale. The Run may have been admitted against a newer Runtime, so this reads the Runtime from the API
 * server and records it for the next decision. If the Runtime still does not list the object, no Pod will ever have it,
 * and the agent reports that on the Run. A Run in a bound workspace has no other Pod to wait for. Returns undefined if
 * the assignment can proceed.
 */
export async function lateListing({ run, intent }: PendingWrite, deps: ListingDeps): Promise<WriteResult | undefined> {
  const choosesPod = intent.kind === "nominate" || (intent.kind === "assign" && run.workspace === undefined);
  if (!choosesPod) return undefined;

  const pod = deps.cluster.podState(objectKey(run.namespace, intent.podUID))?.view;
  const missing = run.references.filter((reference) => !pod?.references.includes(reference));
  const lacksStore = run.usesStore && pod?.store === undefined;
  if (missing.length === 0 && !lacksStore) return undefined;

  try {
    const live = await deps.client.of(runtimes).get({ namespace: run.namespace, name: run.runtime });
    deps.informer.noteWrite(live);
    if (lacksStore && live.spec.artifactStore !== undefined) return { kind: "superseded" };
    return listedKeys(live.spec).some((reference) => missing.includes(reference)) ? { kind: "superseded" } : undefined;
  } catch (error) {
    // A deleted Runtime loses its Pods too, and the component that ends its Runs reports why.
    if (isNotFound(error)) return undefined;
    if (!(error instanceof StatusError || error instanceof TransportError)) throw error;

    deps.logger.warn(
      "could not read a Runtime to check whether it has the Secret, ConfigMap or store that a Run needs",
      {
        run: run.key,
        runUid: run.uid,
        error,
      },
    );
    if (isApiFailure(error)) deps.onApiError(error);
    return { kind: "failed" };
  }
}
