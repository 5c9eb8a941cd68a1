import { expect, test } from "vitest";
import type { Batch } from "#api/kinds/batch.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { step } from "./step.ts";

test("a Batch runs no item if the Batch whose items it keeps was deleted", () => {
  const batch: Batch = {
    metadata: { name: "second", uid: "2" },
    spec: { runtime: "bash", args: ["true"], completions: 4 },
  };
  const runtime = { metadata: { name: "bash", uid: "3" }, spec: {} } as Runtime;
  const earlier = { name: "first", batch: undefined };

  const { status, effects } = step({ batch, runtime, earlier, runs: new Map(), absent: new Map() }, reconcileTime(0));
  expect(status).toMatchObject({ phase: "Failed", message: expect.stringContaining("Batch first, because it was") });
  expect(effects).toEqual([]);
});
