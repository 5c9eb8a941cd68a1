import { expect, test } from "vitest";
import type { ClientMessage } from "#api/sessions/api.ts";
import { RemoteOperation } from "./remote-operation.ts";

test.each([
  ["large", 40_000, 4, [2, 4]],
  ["small", 1, 32, [16, 32]],
])("%s chunks are acknowledged as they are read, so that the program continues", async (_, bytes, count, expected) => {
  const sent: ClientMessage[] = [];
  const operation = new RemoteOperation(
    "a",
    undefined,
    (message) => sent.push(message),
    () => {},
  );
  for (let seq = 1; seq <= count; seq++)
    operation.take({ type: "output", id: "a", seq, stream: "stdout" }, Buffer.alloc(bytes));
  expect(sent).toEqual([]);
  const output = operation.output();
  for (let n = 0; n < count; n++) await output.next();
  expect(sent).toEqual(expected.map((seq) => ({ type: "acknowledge", id: "a", seq })));
});
