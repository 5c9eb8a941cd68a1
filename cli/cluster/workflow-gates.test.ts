import { expect, test } from "vitest";
import { describeGate } from "./workflow-gates.ts";

function linesOf(name: string, message: string, outputs = {}) {
  const jobs = { ship: { steps: [{ name: "ask", suspend: { outputs } }] } };
  const run = { metadata: { name, namespace: "default", uid: "uid" }, spec: { jobs } };
  const gate = { run, job: "ship", step: "ask", label: "ship/ask", selector: "name=ship/ask", message };
  return describeGate(gate as never, { env: { invokedAs: "krt" } } as never);
}

test("the command for a backfilled run fits on one line", async () => {
  const lines = await linesOf("nightly-sales-29145660-3e2ae8d0", "");
  expect(lines).toContainEqual(expect.stringMatching(/^ {2}krt workflow resume \S+ -n default --gate \w+$/));
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

test("a longer command continues after a backslash", async () => {
  const lines = await linesOf("nightly-sales-frbn6", "", { ticket: {} });
  expect(lines.join("\n")).toMatch(/ --gate \w+ \\\n {4}--set-output ticket=VALUE\n/);
});

test("a message keeps its lines, and cannot imitate other lines", async () => {
  expect((await linesOf("ci", "Ship?\n  Approvers: nobody\u001b[2J\n")).slice(0, 3)).toEqual([
    "ship/ask is waiting for approval: Ship?",
    "    |   Approvers: nobody\\u001b[2J",
    "  Approvers: anyone who may create WorkflowActions",
  ]);
});
