import { expect, test } from "vitest";
import type { LogRecord } from "#api/logs/record.ts";
import { Tails } from "./tails.ts";

const logRecord = (message: string, attempt = 1, stream: LogRecord["stream"] = "stderr"): LogRecord => ({
  run: "u",
  attempt,
  seq: 1,
  time: "2026-01-01T00:00:00.000000Z",
  stream,
  message,
});

test("the last ten lines of output are kept", () => {
  const tails = new Tails();
  for (let i = 1; i <= 11; i++) tails.take(logRecord(`line ${i}`));
  tails.take(logRecord("line 12", 1, "stdout"));
  tails.take(logRecord("a notice", 1, "system"));
  expect(tails.of("u")).toEqual(Array.from({ length: 10 }, (_, index) => `line ${index + 3}`));
  expect(tails.of("nobody")).toEqual([]);
});

test("a new attempt clears the tail, and late output from the old attempt is ignored", () => {
  const tails = new Tails();
  tails.take(logRecord("old"));
  tails.take(logRecord("new", 2));
  tails.take(logRecord("late", 1));
  expect(tails.of("u")).toEqual(["new"]);
});
