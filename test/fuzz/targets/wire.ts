import assert from "node:assert/strict";
import fc from "fast-check";
import { packEvents } from "#runtime/link/protocol.ts";
import { InvalidReplyError, readEvents } from "#runtime/link/replies.ts";
import { mutatedText } from "../mutate.ts";
import { defineTarget } from "../target.ts";

const output = { kind: "output", seq: 2, time: 1.5, stream: "stdout", offset: 0, length: 3 };
const exit = { cause: "exited", exitCode: 0, outOfMemory: false, leftoverProcesses: 0, message: "" };
const usage = { cpuMilliseconds: 1, peakMemoryBytes: 2 };
const examples = [
  [output],
  [{ kind: "started", seq: 1, time: 1, pid: 7 }, output],
  [output, { kind: "exited", seq: 3, time: 2, exit: { ...exit, usage } }],
];

export const wire = (read = readEvents) =>
  defineTarget({
    name: "wire",
    holds: "a reply is rejected, or its events have valid times and account for exactly the head and the body",
    outcomes: ["events", "not JSON", "rejected"],
    inputs: fc.record({
      head: mutatedText(
        examples.map((events) => JSON.stringify(events)),
        ["null", "-1", "1e999", "9e18", "0.5", '"__proto__":1,', "[]", "{}"],
      ),
      body: fc.constantFrom("abc", "abc", "ab", "abcd"),
    }),
    check({ head, body }) {
      try {
        const heads: unknown = JSON.parse(head);
        const events = read(heads, Buffer.from(body));
        assert.deepEqual(packEvents(events), { heads, body: Buffer.from(body) });
        for (const { time } of events) assert(!Number.isNaN(new Date(time).getTime()));
        return "events";
      } catch (error) {
        if (error instanceof SyntaxError) return "not JSON";
        if (error instanceof InvalidReplyError) return "rejected";
        throw error;
      }
    },
  });
