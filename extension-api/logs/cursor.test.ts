import fc from "fast-check";
import { expect, test } from "vitest";
import { startCursor } from "#api/logs/api.ts";
import { decodeCursor, encodeCursor, podKey, runKey, start } from "./cursor.ts";

test("a cursor decodes to its position, for any adapter position", () => {
  const at = fc.record({
    pod: fc.uuid().map(podKey),
    position: fc.stringMatching(/^[\w.]{1,60}$/),
  });
  const position = fc.record(
    { attempt: fc.integer({ min: 1, max: 100 }), seq: fc.nat(), at },
    { requiredKeys: ["attempt", "seq"] },
  );
  fc.assert(
    fc.property(fc.uuid().map(runKey), position, (run, logPosition) => {
      expect(decodeCursor(run, encodeCursor(run, logPosition))).toEqual(logPosition);
    }),
  );
});

test("the beginning has the same cursor for every Run", () => {
  expect(encodeCursor(runKey("any"), start)).toBe(startCursor);
  expect(decodeCursor(runKey("other"), startCursor)).toEqual(start);
});

test("a cursor is short, because every record carries one", () => {
  const position = { attempt: 1, seq: 1000, at: { pod: podKey("x"), position: "123456789" } };
  expect(encodeCursor(runKey("run"), position).length).toBeLessThan(50);
});

const bad: Record<string, { cursor: string; code: number }> = {
  "no cursor at all": { cursor: "hello", code: 400 },
  "another version": { cursor: "2-00000000-1-1", code: 400 },
  "a position without a number": { cursor: "1-00000000-x-1", code: 400 },
  "a broken position": {
    cursor: encodeCursor(runKey("run"), { attempt: 1, seq: 1 }).concat("-00000000-%zz"),
    code: 400,
  },
  "the cursor of another Run": { cursor: encodeCursor(runKey("other"), { attempt: 1, seq: 1 }), code: 410 },
  "something long": { cursor: `1-00000000-1-1-00000000-${"9".repeat(5000)}`, code: 400 },
};

test.each(Object.entries(bad))("rejected: %s", (_, { cursor, code }) => {
  expect(() => decodeCursor(runKey("run"), cursor)).toThrowError(expect.objectContaining({ code }));
});

test("only the very beginning is the cursor `start`, and a position before the first record is kept", () => {
  const position = { ...start, at: { pod: podKey("p"), position: "17" } };
  expect(decodeCursor(runKey("r"), encodeCursor(runKey("r"), position))).toEqual(position);
});
