import type { MeasuredLifecycle } from "./lifecycle.ts";

export const run: MeasuredLifecycle = {
  statecharts: ["run"],
  roots: [],
  boundaries: {},
  impossible: {
    "controllers/run-recovery/observe.ts": {
      "recoveryObservers: run.metadata.generation ?? 0": "The API server gives every Run a generation.",
    },
    "controllers/scheduler/policies/pending.ts": {
      "invalidRequests: run.spec.resources?.requests ?? {}": "A Run without requests has no invalid request.",
    },
  },
};
