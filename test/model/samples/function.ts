import type { AnyMachineSnapshot } from "xstate";
import type { FunctionEvent, FunctionSnapshot } from "#machines/function.ts";
import { at, type Samples, type Walk } from "./samples.ts";

export const functionSamples: Samples<FunctionEvent> = {
  REVISE: [
    { type: "REVISE", hash: "a", name: "greet-a", now: at(1) },
    { type: "REVISE", hash: "b", name: "greet-b", upload: `sha256:${"0".repeat(64)}`, now: at(2) },
  ],
  COMPLETE: [{ type: "COMPLETE" }],
  FAIL: [{ type: "FAIL" }],
  RECOVER: [{ type: "RECOVER" }],
  DELETE: [{ type: "DELETE" }],
  DRAINED: [{ type: "DRAINED" }],
};

export const functionWalk: Walk = {
  samples: functionSamples,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as FunctionSnapshot;
    const { revisions = [], deployedRevision } = context.status;
    return [value, revisions.map(({ hash, number }) => [hash, number === deployedRevision])];
  },
};
