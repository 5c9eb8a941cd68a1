import { expect, test } from "vitest";
import { CommandStream, maxCommandBytes } from "./command-stream.ts";
import { testJob } from "./testing/job.ts";

/** Runs a step that prints the lines. */
const print = (lines: readonly string[], env: Record<string, string> = {}) =>
  testJob().step({ env: { ...env, LINES_: lines.join("\n") }, run: 'printf %s "$LINES_"' });

test("outputs are set in both syntaxes, and their commands do not appear in the log", async () => {
  const run = await print([
    "  ::set-output name=a::1%0A%2525",
    "text ::set-output name=c::3",
    "##[set-output name=b;]2%3B",
  ]);
  expect([run.outputs, run.log]).toEqual([{ a: "1\n%25", b: "2;" }, "text ::set-output name=c::3\n"]);
});

test("annotations, groups and masks reach the log, and an error annotation does not fail the step", async () => {
  const lines = [
    "::group::Title",
    "::error file=a,line=1::failed",
    "::endgroup::",
    "::add-mask::x1",
    "::unknown::",
    "",
  ];
  expect(await print(lines)).toMatchObject({ code: 0, log: lines.join("\n") });
});

test.each([
  ["half of a sec", "half of a sec [terminated]\n"],
  ["::warning::half of a sec", "::warning::half of a sec [terminated]\n"],
  ["::add-mask::value", "::add-mask::value\n"],
])("the unfinished line of a terminated program is marked, unless it sets a value: %s", async (line, expected) => {
  const { log } = await testJob().step({ env: { LINE: line }, run: 'printf %s "$LINE"; kill -KILL $$' });
  expect(log.slice(0, expected.length)).toBe(expected);
});

test.each([
  [128, false],
  [129, true],
  [192, true],
  [193, false],
  [255, false],
])("an unfinished line is marked only after the exit code of a signal: %i", async (code, isMarked) => {
  const { log } = await testJob().step({ run: `printf text; exit ${code}` });
  expect(log.split("\n")[0]).toBe(isMarked ? "text [terminated]" : "text");
});

test("commands have no effect between stop-commands and its token", async () => {
  const { outputs } = await print(["::stop-commands::t", "::set-output name=a::1", "::t::", "::set-output name=b::2"]);
  expect(outputs).toEqual({ b: "2" });
});

test("debug messages appear only when debugging is enabled", async () => {
  expect((await print(["::debug::a"])).log).toBe("");
  expect((await print(["::debug::a"], { ACTIONS_STEP_DEBUG: "true" })).log).toBe("::debug::a\n");
});

test.each(["::set-env name=A::1", "::add-path::/a"])("%s fails the step unless it is enabled", async (line) => {
  expect(await print([line])).toMatchObject({ code: 1, result: { error: expect.stringContaining("is disabled") } });
  expect((await print([line], { ACTIONS_ALLOW_UNSECURE_COMMANDS: "true" })).code).toBe(0);
});

test("an unfinished line is held back only while it might be a command", () => {
  const stream = new CommandStream(() => "replaced\n");
  const push = (text: string) => stream.push(Buffer.from(text)).toString();
  expect([push("50%\r"), push("::a\n:"), push(":b"), push("\n")]).toEqual(["50%\r", "::a\n", "", "replaced\n"]);
  expect(push(`::${"x".repeat(maxCommandBytes)}`)).toHaveLength(maxCommandBytes + 2);
});
