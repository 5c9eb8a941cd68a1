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

test.each([
  ["2", "0,2"],
  [undefined, undefined],
])("if one chunk has opened file 0 and another has opened %s, the Batch has opened %s", (second, expected) => {
  const batch = { metadata: { name: "a", uid: "a" }, spec: { runtime: "bash", completions: 2 } };
  const runOf = (opened: string | undefined, number: number) => {
    const reads = opened && { reads: { source: { listing: "files", opened } } };
    const chunk = { succeeded: `${number}`, failed: "", held: "", segments: 0, startupMs: 0, workMs: 0, ...reads };
    return [number, makeRun(`a-${number}`, { status: { phase: "Succeeded", chunk } })] as const;
  };
  const chunks = [0, 1].map((number) => ({ number, indexes: [number, number + 1] }));
  const before = { ...readLedger(undefined, 2), pending: [], chunks };

  for (const order of [
    ["0", second],
    [second, "0"],
  ]) {
    const { ledger } = account(
      { batch, runs: new Map(order.map(runOf)), runtime: undefined, absent: new Map() },
      before,
      0,
    );
    expect(ledger.reads?.source?.opened).toBe(expected);
  }
});
