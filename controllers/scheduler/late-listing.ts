import type { Runtime } from "#api/kinds/runtime.ts";
import { listedKeys } from "#api/references.ts";
import { runtimes } from "#api/resources.ts";
import type { Informer } from "#kube/informer.ts";
import type { Logger } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound, StatusError, TransportError } from "#kube/transport.ts";
import type { Task, WriteResult } from "./engine.ts";
import { podKey } from "./pod-view.ts";
import type { World } from "./snapshot.ts";
import { isTrouble } from "./writer.ts";

export interface ListingDeps {
  readonly client: Client;
  readonly informer: Informer<Runtime>;
  readonly world: Pick<World, "slot">;
  readonly logger: Logger;
  /** Told of every failure that says more about the API server than about the Run. */
  readonly onTrouble: (error: StatusError | TransportError) => void;
}

/**
 * Stops a Run on its way to a Pod that lacks what it refers to, if that is only because we have not heard yet that its Runtime
 * lists it. The Run was admitted by a Runtime that we may not have seen, so the Runtime is read live, and noted: the next decision
 * knows it. What it does not list then no Pod will have, and the agent tells the Run. A Run in a workspace has no other Pod to
 * wait for. Undefined when nothing speaks against the assignment.
 */
export async function lateListing({ run, intent }: Task, deps: ListingDeps): Promise<WriteResult | undefined> {
  if (intent.kind !== "assign" || run.references.length === 0 || run.workspace !== undefined) return undefined;
  const has = deps.world.slot(podKey(run.namespace, intent.podUID))?.view?.references ?? [];
  const lacking = run.references.filter((one) => !has.includes(one));
  if (lacking.length === 0) return undefined;
  try {
    const live = await deps.client.of(runtimes).get({ namespace: run.namespace, name: run.runtime });
    deps.informer.noteWrite(live);
    return listedKeys(live.spec).some((one) => lacking.includes(one)) ? { kind: "superseded" } : undefined;
  } catch (error) {
    if (isNotFound(error)) return undefined; // its Pods go too, and whoever ends its Runs says why
    if (!(error instanceof StatusError || error instanceof TransportError)) throw error;
    deps.logger.warn(
      "could not read the Runtime of a Run that references a Secret or ConfigMap that is missing from its Pods",
      {
        run: run.key,
        runUid: run.uid,
        error,
      },
    );
    if (isTrouble(error)) deps.onTrouble(error);
    return { kind: "failed" };
  }
}
