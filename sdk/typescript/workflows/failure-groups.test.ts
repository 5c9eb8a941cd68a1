import { expect, test } from "vitest";
import { groupFailures } from "./failure-groups.ts";
import type { Failure } from "./failures.ts";

const failureOf = (message: string, index: number): Failure => ({
  jobs: [`load.${index}`],
  steps: ["copy"],
  titles: ["copy"],
  matrix: { index },
  reason: "ExitNonZero",
  message,
  log: undefined,
  completionTime: undefined,
});

test.each([
  [1, "exit code 1: no rows in data/0.csv", "exit code 1: no rows in data/1.csv"],
  [2, "exit code 1: no rows in data/a.csv", "exit code 1: no rows in data/b.csv"],
  [2, "exit code 1: No module named 's3fs'", "exit code 1: No module named 'psycopg2'"],
  [1, "exit code 1: FAILED tests/a.py::test_ok[0]", "exit code 1: FAILED tests/a.py::test_ok[1]"],
  [2, "exit code 1: FAILED tests/a.py::test_ok", "exit code 1: FAILED tests/b.py::test_ok"],
  [2, "exit code 22: curl returned error: 503", "exit code 22: curl returned error: 401"],
  [2, "exit code 1: loading", "exit code 137: loading"],
])("a matrix has %i group(s) for `%s` and `%s`", (count, ...messages) => {
  expect(groupFailures(messages.map(failureOf), () => undefined)).toHaveLength(count);
});

test("different causes before the same last line are separate, and each group names its cause", () => {
  const messages = ["no compiler", "disk full", "no compiler"].map(
    (cause) => `exit code 2: building\n${cause}\nmake: *** [Makefile:2: all] Error 1`,
  );
  expect(groupFailures(messages.map(failureOf), () => undefined)).toMatchObject([
    { earlierLine: "no compiler", others: [{ jobs: ["load.2"] }] },
    { earlierLine: "disk full", others: [] },
  ]);
});

test("a failure whose log was not read does not join an error that only a log shows", () => {
  const failures = ["exit code 1: bye", "exit code 1: bye"].map(failureOf);
  const report = { annotations: [], omitted: 0, likelyErrors: [{ text: "Error: a", line: 1 }], finalMessages: [] };
  expect(groupFailures(failures, (failure) => (failure === failures[0] ? report : undefined))).toHaveLength(2);
});
