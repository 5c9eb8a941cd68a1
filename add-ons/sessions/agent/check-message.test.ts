import { expect, test } from "vitest";
import type { ClientMessage, SessionOperation } from "#api/sessions/api.ts";
import { checkMessage, checkOperation } from "./check-message.ts";

test.each<[unknown, string | undefined]>([
  [{ type: "list" }, undefined],
  [{ type: "resize", id: "a".repeat(128), columns: 10_000, rows: 1 }, undefined],
  [{ type: "input", id: "a", offset: 0, end: true }, undefined],
  [null, "a message must be a JSON object"],
  [[], "a message must be a JSON object"],
  [{ type: "shout" }, "type"],
  [{ type: "constructor", id: "a" }, "type"],
  [{ type: "cancel", id: 1 }, "id"],
  [{ type: "cancel", id: "a/b" }, "id"],
  [{ type: "cancel", id: "a".repeat(129) }, "id"],
  [{ type: "cancel", id: "a", valueOf: 1 }, "valueOf"],
  [{ type: "resize", id: "a", columns: 10_001, rows: 1 }, "columns"],
  [{ type: "resize", id: "a", columns: 1, rows: 0 }, "rows"],
  [{ type: "input", id: "a" }, "offset"],
  [{ type: "input", id: "a", offset: 0, end: 1 }, "end"],
  [{ type: "acknowledge", id: "a", seq: -1 }, "seq"],
  [{ type: "attach", id: "a", after: 0.5 }, "after"],
])("validates the message %j: %s", (message, field) => {
  expect(checkMessage(message as ClientMessage)?.split(":")[0]).toBe(field);
});

test.each<[unknown, string | undefined]>([
  [
    { command: { argv: ["ls"], directory: ".", env: { A: "" }, terminal: { columns: 1, rows: 1 }, timeoutMs: 1 } },
    undefined,
  ],
  [{ readFile: { path: "a/b" } }, undefined],
  [{}, "operation"],
  [{ remove: { path: "a" }, extract: { path: "a" } }, "operation"],
  [{ remove: "a" }, "operation.remove"],
  [{ remove: { path: "../a" } }, "operation.remove.path"],
  [{ command: {} }, "operation.command"],
  [{ command: { argv: [] } }, "operation.command.argv"],
  [{ command: { argv: [""] } }, "operation.command.argv"],
  [{ command: { argv: ["a"], shell: "a" } }, "operation.command"],
  [{ command: { argv: ["a", 1] } }, "operation.command.argv[1]"],
  [{ command: { shell: "a", env: { A: "", B: 1 } } }, "operation.command.env.B"],
  [{ command: { shell: "a", terminal: { columns: 1 } } }, "operation.command.terminal.rows"],
  [{ command: { shell: "a", timeoutMs: 0 } }, "operation.command.timeoutMs"],
  [{ command: { shell: "a", timeoutMs: 2 ** 31 } }, "operation.command.timeoutMs"],
  [{ command: { shell: "a", "?input": true } }, "operation.command.?input"],
])("validates the operation %j: %s", (operation, field) => {
  expect(checkOperation(operation as SessionOperation)?.split(":")[0]).toBe(field);
});
