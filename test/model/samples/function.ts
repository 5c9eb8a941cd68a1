import type { AnyMachineSnapshot } from "xstate";
import { type FunctionEvent, type FunctionSnapshot, restoreFunction } from "#machines/function/machine.ts";
import { timestamp } from "#util/time.ts";
import { at, type Samples, type Walk } from "./samples.ts";

export const functionSamples: Samples<FunctionEvent> = {
  TEMPLATE_SEEN: [
    { type: "TEMPLATE_SEEN", hash: "a", name: "greet-a", now: at(1) },
    { type: "TEMPLATE_SEEN", hash: "b", name: "greet-b", upload: `sha256:${"0".repeat(64)}`, now: at(2) },
  ],
  REPLICAS_SEEN: [
    { type: "REPLICAS_SEEN", desired: 2, ready: [3, 4], oldServing: 0 },
    { type: "REPLICAS_SEEN", desired: 2, ready: [3, 4], oldServing: 1 },
    { type: "REPLICAS_SEEN", desired: 0, ready: [], oldServing: 0 },
    { type: "REPLICAS_SEEN", desired: 3, ready: [4, 5], oldServing: 0 },
    { type: "REPLICAS_SEEN", desired: 3, ready: [4, 6], oldServing: 0 },
  ],
  DELETED: [{ type: "DELETED" }],
  FINALIZER_LEFT: [0, 1].map((unfinished) => ({ type: "FINALIZER_LEFT", unfinished })),
};

const time = timestamp(at(0));
const failure = { run: "greet-5", reason: "StartFailed", message: "syntax error", count: 1, time };

/** The controller records the failure of a replica before it sends events, so no sample leads here. */
export const afterFailedReplica = restoreFunction({
  phase: "Progressing",
  revision: 1,
  revisions: [{ number: 1, hash: "a", name: "greet-a", creationTime: time, commit: "1".repeat(40), failure }],
});

export const functionWalk: Walk = {
  samples: functionSamples,
  starts: [afterFailedReplica],
  minimumPaths: 14,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as FunctionSnapshot;
    const { revisions = [], deployedRevision } = context.status;
    return [
      value,
      revisions.map((revision) => [revision.hash, revision.number === deployedRevision, revision.failure?.run]),
    ];
  },
};
