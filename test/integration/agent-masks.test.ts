import { beforeEach, expect, test } from "vitest";
import { AgentFixture } from "./support/agent-fixture.ts";

let fixture: AgentFixture;
beforeEach(async () => {
  fixture = new AgentFixture();
  await fixture.createWorkspace("ws");
  fixture.references.put("Secret", "of-job", { token: "from-the-secret" });
  return () => fixture.api.close();
});

/** Returns the log of a step that prints these strings, under a dedicated agent. */
async function logOf(name: string, ...printed: string[]): Promise<string[]> {
  fixture.programs.set(name, () => ({
    durationMs: 100,
    output: printed.map((data, atMs) => ({ data: `${data}\n`, atMs })),
  }));
  const { metadata } = await fixture.createRun(name, {
    workspace: { name: "ws" },
    mode: { task: { shared: {} } },
  });
  fixture.start();
  await fixture.assign(name);
  await fixture.untilFinished(name);
  fixture.crash();
  return fixture.sink.records.filter(({ run, last }) => run === metadata.uid && !last).map(({ message }) => message);
}

test("a step's masks, line by line, and the job's Secret are masked in that step and the next", async () => {
  const all = "first-line second-line from-the-secret plain";
  const command = "::add-mask::first-line%0D%0Asecond-line";
  expect((await logOf("one", command, command, all)).at(-1)).toBe("*** *** *** plain");
  expect(await logOf("two", all)).toEqual(["*** *** *** plain"]);
});

test.each([
  ["many", Array.from({ length: 1025 }, (_, n) => `::add-mask::value-${n}`).join("\n")],
  ["large", [..."abcdef"].map((letter) => `::add-mask::${letter.repeat(50_000)}`).join("\n")],
])("no more output is shown after masks that are too %s", async (_, commands) => {
  expect((await logOf("one", commands, "later")).at(-1)).toContain("the limit for ::add-mask:: values was exceeded");
});

test("a status message that quotes the outputs file hides what the log hides", async () => {
  fixture.programs.set("step", () => ({
    durationMs: 100,
    output: [{ data: "::add-mask::named-value\n" }],
    writesFiles: [{ path: "$KRUNTIME_OUTPUTS", content: "from-the-secret named-value\n" }],
  }));
  await fixture.createRun("step", {
    workspace: { name: "ws" },
    mode: { task: { shared: {} } },
  });
  fixture.start();
  await fixture.assign("step");
  expect((await fixture.untilFinished("step")).message).toContain('"*** ***" is neither KEY=VALUE');
  fixture.crash();
});

test("a task masks the Secrets that its Runtime lists, although it reads none of them", async () => {
  fixture.programs.set("ps", () => ({ durationMs: 100, output: [{ data: "curl --user ada:from-the-secret\n" }] }));
  await fixture.createRun("ps");
  fixture.start();
  await fixture.assign("ps");
  await fixture.untilFinished("ps");
  fixture.crash();
  expect(fixture.sink.records[0]?.message).toBe("curl --user ada:***");
});

test.each([
  ["a Secret that the step does not read", "from-the-secret"],
  ["a Secret in base64", Buffer.from("ada:from-the-secret").toString("base64")],
  ["a value of ::add-mask::", "named/value"],
  ["such a value in a URL", "https://example.com/?token=named%2Fvalue"],
])("an output with %s fails the step, and does not reach its status", async (_, value) => {
  fixture.programs.set("step", () => ({
    durationMs: 100,
    output: [{ data: "::add-mask::named/value\n" }],
    writesFiles: [{ path: "$KRUNTIME_OUTPUTS", content: `token=${value}\n` }],
  }));
  await fixture.createRun("step", { workspace: { name: "ws" }, mode: { task: { shared: {} } } });
  fixture.start();
  await fixture.assign("step");
  const status = await fixture.untilFinished("step");
  fixture.crash();
  expect([status.reason, JSON.stringify(status).includes(value)]).toEqual(["OutputsInvalid", false]);
});

test("the encodings of a secret are masked, as on GitHub", async () => {
  const value = 'p@ss"w/rd <12345>';
  const long = "0123456789".repeat(8);
  fixture.references.put("Secret", "of-job", { value, long });
  const base64 = (text: string) => Buffer.from(text).toString("base64");
  const printed = [
    base64(value),
    base64(`user:${value}`),
    base64(`bot:${value}\n`),
    base64(long).slice(0, 76),
    JSON.stringify(value),
    encodeURIComponent(value),
    "p@ss&quot;w/rd &lt;12345&gt;",
    base64("registered"),
    base64("not a secret"),
  ];
  const log = await logOf("one", "::add-mask::registered", ...printed);
  expect(log.slice(-printed.length)).toEqual([
    ...["***", "dXNlcjp***", "Ym90On***Cg==", "***", '"***"', "***", "***", "***"],
    base64("not a secret"),
  ]);
});
