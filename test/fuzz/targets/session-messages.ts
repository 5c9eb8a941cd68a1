import assert from "node:assert/strict";
import fc from "fast-check";
import type { Session } from "#add-ons/sessions/agent/session.ts";
import { commandOf, SessionFixture } from "#add-ons/sessions/testing/session-fixture.ts";
import { type ClientMessage, sessionCloseCodes } from "#api/sessions/api.ts";
import { mutatedText } from "../mutate.ts";
import { jsonText, mutatedJson } from "../mutate-json.ts";
import { defineTarget } from "../target.ts";

const command = commandOf({ durationMs: 5, output: [{ data: "hello" }] }, { input: true, env: { A: "1" } });
const examples: readonly ClientMessage[] = [
  { type: "send", id: "a", operation: command, after: 0 },
  { type: "send", id: "b", operation: commandOf({ durationMs: 1e9 }, { background: true, directory: "d" }) },
  { type: "send", id: "t", operation: commandOf({ durationMs: 1e9 }, { terminal: { columns: 80, rows: 24 } }) },
  { type: "send", id: "w", operation: { writeFile: { path: "d/f", mode: 0o644, append: true } } },
  { type: "send", id: "r", operation: { readFile: { path: "d/f", offset: 1, length: 2 } } },
  { type: "send", id: "l", operation: { listFiles: { path: ".", limit: 10, after: "a" } } },
  { type: "send", id: "c", operation: { copy: { from: "d", to: "e" } } },
  { type: "send", id: "m", operation: { rename: { from: "d", to: "e" } } },
  { type: "send", id: "x", operation: { extract: { path: "d" } } },
  { type: "send", id: "i", operation: { sendInput: { id: "a", data: "aGk=", end: true } } },
  { type: "send", id: "p", operation: { createWatcher: { path: "d", recursive: true } } },
  { type: "send", id: "q", operation: { readWatcher: { id: "p" } } },
  { type: "attach", id: "a", after: 1 },
  { type: "input", id: "w", offset: 0, end: true },
  { type: "input", id: "x", offset: 0, end: true },
  { type: "resize", id: "t", columns: 100, rows: 30 },
  { type: "acknowledge", id: "a", seq: 2 },
  { type: "cancel", id: "a" },
  { type: "list" },
];

const message = fc.oneof(
  { weight: 6, arbitrary: fc.constantFrom(...examples).map((one) => `${JSON.stringify(one)}\nbytes`) },
  { weight: 3, arbitrary: mutatedJson(JSON.parse(JSON.stringify(examples))).map(jsonText) },
  {
    weight: 1,
    arbitrary: mutatedText(
      examples.map((example) => JSON.stringify(example)),
      ["\n", "null", "../", "\0", "é"],
    ),
  },
);

type Connect = (session: Session) => Pick<Session, "connect">;

export const sessionMessages = (through: Connect = (session) => session) =>
  defineTarget({
    name: "session-messages",
    holds: "any messages are served or close their connection with code 4001, and the session still runs commands",
    outcomes: ["served", "closed"],
    inputs: fc.array(message, { minLength: 1, maxLength: 8 }),
    sliceRuns: 150,
    async check(messages) {
      const fixture = new SessionFixture();
      const session = await fixture.open();
      const client = fixture.connect(through(session));
      for (const message of messages) await client.sendMessage(message);
      const isClosed = client.closes.length > 0;
      if (isClosed) assert.deepEqual(client.closes, [sessionCloseCodes.malformed]);
      else {
        await client.sendMessage({ type: "attach", id: "probe" });
        assert.equal(client.of("probe").length, 1, "the connection is open, but is not served");
      }

      const other = fixture.connect(session);
      await other.send("next", commandOf({ durationMs: 1 }, { background: true }));
      await fixture.clock.elapse(10);
      assert.equal(other.of("next").at(-1)?.type, "completed");
      session.close("over");
      return isClosed ? "closed" : "served";
    },
  });
