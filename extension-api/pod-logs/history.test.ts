import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { recordOpening } from "#api/logs/record.ts";
import { History } from "./history.ts";
import { StoredLines } from "./stored-lines.ts";

const line = (second: number) => `2026-01-01T00:00:0${second}.000000000Z ${recordOpening}run-${second}"}\n`;

test("a log that the node returns as both the previous and the current log is read once", async () => {
  const pieces = [line(1) + line(2) + line(3), "words of the agent\n"].map((text) => Buffer.from(text));
  const history = new History(async () => Readable.from(pieces), undefined, true);
  expect((await Array.fromAsync(history.read())).flat().map(({ run }) => run)).toEqual(["run-1", "run-2", "run-3"]);
});

test("the end of an overlong line is never a record, whatever it looks like", () => {
  const lines = new StoredLines();
  expect(lines.push(Buffer.alloc(70_000, "x"))).toEqual([]);
  expect(lines.push(Buffer.from(line(1) + line(2))).map(({ run }) => run)).toEqual(["run-2"]);
});
