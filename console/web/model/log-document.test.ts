import { expect, test } from "vitest";
import { LogDocument, layOutLog } from "./log-document.ts";

function documentOf(...messages: string[]): LogDocument {
  const log = new LogDocument();
  for (const message of messages) log.read({ attempt: 1, time: "", stream: "stdout", message });
  return log;
}

const layOut = (log: LogDocument, columns = Number.POSITIVE_INFINITY) =>
  layOutLog(log.lines, (group) => log.isOpenByDefault(group), columns);

test("a group is folded unless it has an error or has not ended, and the next group ends it", () => {
  const log = documentOf("::group::a", "x", "::group::b", "::error::e", "::endgroup::", "y", "::group::c", "z");
  expect(layOut(log).lines.map(({ number, display }) => `${number} ${display}`)).toEqual([
    "1 a",
    "3 b",
    "4 Error: e",
    "6 y",
    "7 c",
    "8 z",
  ]);
});

test("rows count wrapped text and the lines of an annotation, but not colors", () => {
  const log = documentOf("x".repeat(25), `\u001b[31m${"x".repeat(10)}\u001b[0m`, "::error::a%0Ab", "");
  expect(layOut(log, 10).rows).toEqual([0, 3, 4, 6, 7]);
  expect(layOut(log).rows).toEqual([0, 1, 2, 4, 5]);
});

test("an error without a newline counts when the log ends", () => {
  const log = documentOf("a");
  log.read({ attempt: 1, time: "", stream: "stderr", message: "::error::last", partial: true });
  expect(log.firstError).toBeUndefined();
  log.finish();
  expect(log.firstError).toBe(2);
});

test("each attempt of a retried Run has a marker, and does not continue the previous attempt's group", () => {
  const log = documentOf("::group::a", "x");
  expect(layOut(log).attemptStarts).toEqual(new Set());
  log.read({ attempt: 2, time: "", stream: "stdout", message: "y" });
  expect(log.lines[2]?.group).toBeUndefined();
  expect(layOut(log)).toMatchObject({ attemptStarts: new Set([1, 3]), rows: [0, 2, 4] });
});

test("an endless log keeps its beginning, its end and its line numbers, and marks the gap", () => {
  const log = new LogDocument(1000);
  for (let n = 1; n <= 5000; n++) log.read({ stream: "stdout", time: "", attempt: 1, message: `line ${n}` });
  expect(log.lines.length).toBeLessThan(150);
  expect([1, 2500, 5000].map((number) => log.lineAt(number)?.text)).toEqual(["line 1", undefined, "line 5000"]);
  const notices = log.lines.filter(({ stream }) => stream === "system");
  expect(notices.map(({ text }) => Number.parseInt(text, 10))).toEqual([log.count - (log.lines.length - 1)]);
});
