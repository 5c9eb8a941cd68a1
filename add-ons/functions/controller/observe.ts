import { functionFinalizer } from "#api/labels.ts";
import { revisionName } from "#api/names.ts";
import type { functionMachine } from "#machines/function/machine.ts";
import type { Replicas } from "#machines/function/status.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { type ObservedState, readyReplicas } from "./observed-state.ts";

export const replicasOf = (observed: ObservedState, hash: string): Replicas => ({
  desired: observed.desired,
  ready: readyReplicas(observed, hash).map(({ index }) => index),
});

export const functionObservers: Observers<typeof functionMachine, ObservedState & { readonly now: number }> = {
  DELETED: ({ owner }) => (owner.metadata.deletionTimestamp === undefined ? undefined : {}),
  TEMPLATE_SEEN: ({ owner, hash, now }) => {
    const upload = owner.spec.template.spec.source?.upload?.digest;
    return { hash, name: revisionName(owner.metadata, hash), ...(upload !== undefined && { upload }), now };
  },
  REPLICAS_SEEN: (observed) => ({
    ...replicasOf(observed, observed.hash),
    // A retiring replica accepts calls until its agent has changed the phase.
    oldServing: observed.replicas.filter(({ hash, run }) => hash !== observed.hash && run.status?.phase === "Ready")
      .length,
  }),
  FINALIZER_LEFT: ({ owner, replicas }) =>
    owner.metadata.finalizers?.includes(functionFinalizer)
      ? { unfinished: replicas.filter(({ state }) => state !== "finished").length }
      : undefined,
};
