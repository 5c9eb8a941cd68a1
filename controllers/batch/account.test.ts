import { expect, test } from "vitest";
import { readLedger } from "#api/batches/ledger.ts";
import { makeRun } from "#controllers/scheduler/testing/builders.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { account } from "./account.ts";
import { assignChunks } from "./plan.ts";

const unstored = { succeeded: "0-2", failed: "", held: "", segments: 0, startupMs: 1, workMs: 1 };

test.each([
  ["has no store", { chunk: unstored }],
  ["does not know chunks", {}],
])("the items of a chunk do not count as finished if its agent %s", (_, status) => {
  const batch = { metadata: { name: "a", uid: "a" }, spec: { runtime: "bash", completions: 3 } };
  const runs = new Map([[0, makeRun("a-0", { status: { phase: "Succeeded", ...status } })]]);
  const before = assignChunks({ ...readLedger(undefined, 3), store: "claim a" }, 1, 500, reconcileTime(0));
  const { ledger } = account({ batch, runs, runtime: undefined, absent: new Map() }, before, 0);
  expect(ledger).toMatchObject({ pending: [0, 3], failures: 1, problem: expect.stringContaining("stored no results") });
});

test("the items of a chunk do not count as finished if its agent has ignored their files", () => {
  const batch = { metadata: { name: "a", uid: "a" }, spec: { runtime: "bash", completions: 3 } };
  const run = makeRun("a-0", { status: { phase: "Succeeded", chunk: { ...unstored, segments: 1 } } });
  const chunk = { number: 0, attempt: 1, indexes: "0-2", timeSliceMs: 1, usesFiles: true };
  const runs = new Map([[0, { ...run, spec: { ...run.spec, mode: { task: { chunk } } } }]]);
  const before = assignChunks({ ...readLedger(undefined, 3), store: "claim a" }, 1, 500, reconcileTime(0));
  const { ledger } = account({ batch, runs, runtime: undefined, absent: new Map() }, before, 0);
  expect(ledger).toMatchObject({ pending: [0, 3], segments: [] });
});
