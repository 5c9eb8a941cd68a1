import { expect, test } from "vitest";
import { Operation } from "./operation.ts";

test("a client that falls behind still gets the result after another client has acknowledged it", async () => {
  const identity = { id: "a", digest: "", text: "", terminal: false, background: false, isCommand: false };
  const operation = new Operation(identity, { perform() {}, onAcknowledged() {} });
  operation.send({ type: "TRANSFER" });
  operation.add({ type: "started", seq: 1 });
  const slow = operation.after(0, new AbortController().signal);
  await slow.next();
  operation.add({ type: "completed", seq: 2, result: {} });
  operation.acknowledge(2);
  expect(await Array.fromAsync(slow)).toEqual([{ type: "completed", seq: 2, result: {} }]);
});
