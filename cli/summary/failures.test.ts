import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Failure } from "#sdk/workflows/failures.ts";
import { Tails } from "../progress/tails.ts";
import { workflowFailureLines } from "./failures.ts";

const failure: Failure = {
  jobs: ["ci"],
  steps: ["test"],
  titles: ["test"],
  matrix: undefined,
  reason: "ExitNonZero",
  message: "exit code 1",
  log: { runName: "run", attempt: 1 },
  completionTime: undefined,
};

/** @param lines each starts with `1> ` for standard output, or `2> ` for standard error */
function summary(lines: readonly string[]): string {
  const tails = new Tails();
  for (const line of lines) {
    const stream = line.startsWith("2>") ? "stderr" : "stdout";
    tails.take({ run: "run", attempt: 1, seq: 1, time: "", stream, message: line.slice(3) });
  }
  return workflowFailureLines(failure, tails).join("\n");
}

const harmless = "ERROR: cache not found, continuing";
const cp = "cp: cannot stat 'dist/app': No such file or directory";
const progress = Array.from({ length: 200 }, (_, n) => `1> ${n + 1}`);

test("the final error leads, and an earlier error is labeled as a guess", () => {
  expect(summary([`1> ${harmless}`, ...progress, `2> ${cp}`]).split("\n")).toEqual([
    "ci/test failed: exit code 1",
    `  end of stderr: ${cp}`,
    `  possible cause: ${harmless}`,
    "  end of stdout: 200",
  ]);
});

test.each([
  ["on standard output", [`2> ${harmless}`, ...progress, `1> ${cp}`]],
  ["if it overtakes standard output", [`1> ${harmless}`, `2> ${cp}`, ...progress]],
  ["after an annotation", ["1> ::error::style nit", ...progress, `2> ${cp}`]],
  ["after too many annotations", [...Array(20).fill("1> ::error::style nit"), `1> ::error::${cp}`]],
  ["before a line that has only a color code", [`1> ${harmless}`, `2> ${cp}`, "2> \u001b[0m"]],
])("the final error is shown %s", (_, lines) => {
  expect(summary(lines)).toContain(cp);
});

test("a sudo error is followed by the setting that allows it", () => {
  expect(
    summary(['2> sudo: The "no new privileges" flag is set, which prevents sudo from running as root.']),
  ).toContain("isolatedPods.allowSudo");
  expect(summary([`2> ${cp}`])).not.toContain("allowSudo");
});

// The fixtures are the recorded output of each tool, for a project whose tests also print harmless errors.
test.each([
  ["pytest", /test_total - assert 29 == 30/],
  ["node-test", /29 !== 30.*✖ total/s],
  ["node-test-tap", /not ok 2 - total.*29 !== 30/s],
  ["go-test", /FAIL: TestTotal.*\n.*total = 29, want 30/],
  ["go-test-verbose", /FAIL: TestTotal.*\n.*total = 29, want 30/],
  ["cargo-test", /thread 'total'.*left: 29.*right: 30/s],
  ["cargo-build", /mismatched types\n.*src\/lib.rs:1:25/],
  ["maven", /There are test failures.*CartTest.total:3 expected:<30> but was:<29>/s],
])("the summary of %s has the real error", (tool, error) => {
  const output = readFileSync(new URL(`../../test/fixtures/failed-steps/${tool}.txt`, import.meta.url), "utf8");
  const text = summary(output.split("\n"));
  expect(text).toMatch(error);
  expect(text).not.toMatch(/(code 1\n|possible cause).*(cache not found|connection refused)/);
});

test("output without errors is shown once and in order", () => {
  expect(summary(["1> one", "1> two", "1> three"])).toBe(
    "ci/test failed: exit code 1\n  last lines:\n    one\n    two\n    three",
  );
  expect(summary(["2> giving up", ...progress])).toMatch(
    /code 1\n {2}earlier on stderr: giving up\n {2}last lines:\n {4}191\n.* 200$/s,
  );
});
