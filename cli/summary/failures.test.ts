import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import { examplesFirst } from "#sdk/workflows/failure-groups.ts";
import type { Failure } from "#sdk/workflows/failures.ts";
import { Tails } from "../progress/tails.ts";
import { aRun } from "../testing/objects.ts";
import { failureLines, failuresOfRun, workflowFailureLines } from "./failures.ts";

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
  ["pytest", /test_total - assert 29 == 30\n.*: 1 failed, 1 passed/],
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

/** @param logs the standard error of each Run whose log was read */
function explain(failures: readonly Failure[], logs: Record<string, string[]>): Promise<string[]> {
  const tails = new Tails();
  for (const [run, lines] of Object.entries(logs))
    for (const message of lines) tails.take({ run, attempt: 1, seq: 1, time: "", stream: "stderr", message });
  return failureLines(failures, {
    subject: { ...aRun("a", { phase: "Failed" }), kind: "Run" },
    tails,
    itemLines: async () => [],
    hints: async () => [],
  });
}

const script = "/workspace/.kruntimes/runs/10eb1f2c-b4cc-4d71-b8a2-b9066207dd3c/1/source/script";
const runs: Record<string, { status: Partial<RunStatus>; stderr: string[]; want: string[] }> = {
  "a reason other than an exit code leads, and has a hint": {
    status: { reason: "Timeout", message: "the attempt ran longer than 1s" },
    stderr: ["still\u0007 waiting"],
    want: [
      "a failed: Timeout: the attempt ran longer than 1s",
      "  last lines:",
      "    still\\u0007 waiting",
      "Hint: Increase the timeout, or make the program faster.",
    ],
  },
  "error annotations lead, however much output follows them": {
    status: { reason: "ExitNonZero", message: "exit code 1" },
    stderr: [
      "::error file=a.ts,line=3::expected 1%0Agot 2",
      "::error::and \u0007more",
      ...Array(150).fill("PASS a.ts"),
    ],
    want: ["a failed: a.ts:3: expected 1", "    got 2", "  and \\u0007more"],
  },
  "the signal and a failed upload are not lost, and the agent's directory is left out": {
    status: { reason: "ExitNonZero", message: "exit code 134: ended by SIGABRT: x; not all artifacts were stored: y" },
    stderr: [`${script}: line 2: error: no rows`],
    want: [
      "a failed: exit code 134: ended by SIGABRT",
      "  end of stderr: script: line 2: error: no rows",
      "  not all artifacts were stored: y",
    ],
  },
  "an unknown reason is shown without advice": {
    status: { reason: "toString" },
    stderr: [],
    want: ["a failed: toString"],
  },
};

test.each(Object.entries(runs))("%s", async (_, { status, stderr, want }) => {
  expect(await explain(failuresOfRun(aRun("a", { ...status, phase: "Failed" })), { a: stderr })).toEqual(want);
});

const failureOf = (job: string, error: string): Failure => ({
  ...failure,
  jobs: [job],
  message: `exit code 1: ${error}`,
  log: { runName: job, attempt: 1 },
});

test("a large matrix shows each cause once, although only some logs were read", async () => {
  const errorOf = (index: number) => (index === 77 ? "duplicate key" : `cannot load part ${index}`);
  const failures = Array.from({ length: 100 }, (_, index) => failureOf(`load.${index}`, errorOf(index)));
  const read = examplesFirst(failures).slice(0, 20);
  const logs = Object.fromEntries(read.map(({ jobs: [job], message }) => [job, [message.replace(/.*: /, "error: ")]]));
  expect(await explain(failures, logs)).toEqual([
    "load.0/test failed: exit code 1",
    "  end of stderr: error: cannot load part 0",
    "  98 more failed like this: load.1, load.2, load.3 and 95 more",
    "load.77/test failed: exit code 1",
    "  end of stderr: error: duplicate key",
  ]);
});

test("different jobs share an error only if it is exactly the same", async () => {
  const failures = [failureOf("a", "HTTP 500"), failureOf("b", "HTTP 404"), failureOf("c", "HTTP 500")];
  expect(await explain(failures, {})).toEqual([
    "a/test failed: exit code 1: HTTP 500",
    "  1 more failed like this: c",
    "b/test failed: exit code 1: HTTP 404",
  ]);
});

test("a carriage return in a value erases neither the job nor the error", async () => {
  const broken = { ...failureOf("load.0", "no region north\r in the list"), matrix: { region: "north\r" } };
  expect(await explain([broken], {})).toEqual([
    "load.0/test (region: north\\r) failed: exit code 1: no region north\\r in the list",
  ]);
  expect(summary(["2> no region north\r in the list"])).toContain("no region north\\r in the list");
  expect(summary(["2> 1%\r2%\r3%\r4%\r5%"])).not.toContain("4%");
});
