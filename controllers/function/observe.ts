import type { FunctionStatus } from "#api/kinds/function.ts";
import { functionFinalizer } from "#api/labels.ts";
import { revisionName } from "#api/names.ts";
import type { FunctionEvent } from "#machines/function.ts";
import { isFailing } from "./failures.ts";
import { latestRevision, readyReplicas, type Seen, wantedReplicas } from "./seen.ts";

/** Returns the next event of a Function's rollout, based on its spec and its replicas. */
export function observe(seen: Seen, status: FunctionStatus, now: number): FunctionEvent | undefined {
  const { owner, hash, replicas } = seen;
  if (status.phase === "Terminating") {
    const isDrained = replicas.every(({ state }) => state === "finished");
    return isDrained && owner.metadata.finalizers?.includes(functionFinalizer) ? { type: "DRAINED" } : undefined;
  }
  if (owner.metadata.deletionTimestamp !== undefined) return { type: "DELETE" };
  const latest = latestRevision(status);
  if (latest?.hash !== hash) {
    const upload = owner.spec.template.spec.source?.upload?.digest;
    const name = revisionName(owner.metadata, hash);
    return { type: "REVISE", hash, name, ...(upload !== undefined && { upload }), now };
  }
  if (status.phase === "Failed") return isFailing(seen, latest) ? undefined : { type: "RECOVER" };
  if (status.phase !== "Progressing") return undefined;
  if (isFailing(seen, latest)) return { type: "FAIL" };
  // A retiring replica accepts calls until its agent has changed the phase.
  const hasOlder = replicas.some((replica) => replica.hash !== hash && replica.run.status?.phase === "Ready");
  // A revision that has never loaded must not replace a working one, even if the Function is scaled to zero.
  const hasLoaded = readyReplicas(seen, hash).length >= Math.max(1, wantedReplicas(seen, status));
  return hasLoaded && !hasOlder ? { type: "COMPLETE" } : undefined;
}
