import { expect, test } from "vitest";
import { readLedger } from "#api/batches/ledger.ts";
import { makeRun } from "#controllers/scheduler/testing/builders.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { account } from "./account.ts";
import { assignChunks } from "./plan.ts";

test("the items of a chunk do not count as finished if its Run succeeds without a report", () => {
  const batch = { metadata: { name: "a", uid: "a" }, spec: { runtime: "bash", completions: 3 } };
  const runs = new Map([[0, makeRun("a-0", { status: { phase: "Succeeded" } })]]);
  const before = assignChunks({ ...readLedger(undefined, 3), store: "claim a" }, 1, 500, reconcileTime(0));
  const { ledger } = account({ batch, runs, runtime: undefined, absent: new Map() }, before, 0);
  expect(ledger).toMatchObject({ pending: [0, 3], failures: 1, problem: expect.stringContaining("did not report") });
});
