import { expect, test } from "vitest";
import type { FunctionStatus } from "#api/kinds/function.ts";
import { type FunctionEvent, functionMachine, functionStatus, restoreFunction } from "./function.ts";
import { step } from "./lib/settle.ts";

const now = Date.parse("2026-07-06T12:00:00Z");
const revise = (hash: string): FunctionEvent => ({ type: "REVISE", hash, name: `f-${hash}`, now });
const complete: FunctionEvent = { type: "COMPLETE" };
const fail: FunctionEvent = { type: "FAIL" };

/** Restores the machine from the stored status before each event, as the controller does. */
function after(...events: FunctionEvent[]): FunctionStatus | undefined {
  let status: FunctionStatus | undefined;
  for (const event of events) status = functionStatus(step(functionMachine, restoreFunction(status), event).snapshot);
  return status;
}

test("a revision is deployed only when its rollout completes", () => {
  expect(after(revise("a"))).toMatchObject({ phase: "Progressing", revision: 1 });
  expect(after(revise("a"))?.deployedRevision).toBeUndefined();
  expect(after(revise("a"), complete)).toMatchObject({ phase: "Deployed", deployedRevision: 1 });
});

test("a failed revision leaves the old one deployed, until a retry loads", () => {
  const failed = [revise("a"), complete, revise("b"), fail];
  expect(after(...failed)).toMatchObject({ phase: "Failed", revision: 2, deployedRevision: 1 });
  expect(after(...failed, complete)).toMatchObject({ phase: "Failed", deployedRevision: 1 });
  expect(after(...failed, { type: "RECOVER" }, complete)).toMatchObject({ phase: "Deployed", deployedRevision: 2 });
});

test("a rollback to the serving revision renumbers it, and keeps it deployed", () => {
  expect(after(revise("a"), complete, revise("b"), fail, revise("a"))).toMatchObject({
    phase: "Progressing",
    deployedRevision: 3,
    revisions: [
      { number: 2, hash: "b" },
      { number: 3, hash: "a", deployed: true },
    ],
  });
});

test("a deleted Function takes no new revision, and loses its finalizer only after its replicas have drained", () => {
  const deployed = restoreFunction(after(revise("a"), complete));
  const deleted = step(functionMachine, deployed, { type: "DELETE" });
  expect(deleted.effects).toEqual([]);
  expect(step(functionMachine, deleted.snapshot, revise("b")).changed).toBe(false);
  expect(step(functionMachine, deleted.snapshot, { type: "DRAINED" }).effects).toEqual([{ type: "removeFinalizer" }]);
});
