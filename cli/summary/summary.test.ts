import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { Tails } from "../progress/tails.ts";
import { aRun, aStepRun, aWorkflowRun, start } from "../testing/objects.ts";
import { summaryLines } from "./summary.ts";

const options = { now: start, color: false, orderOf: () => undefined };

function tails(byUid: Record<string, string[]>): Tails {
  const result = new Tails();
  for (const [run, lines] of Object.entries(byUid))
    for (const message of lines) result.take({ run, attempt: 1, seq: 1, time: "", stream: "stderr", message });
  return result;
}

test("a successful run is summarized as only a tree", () => {
  const view = {
    workflowRuns: [aWorkflowRun("ci-1", {}, "Succeeded")],
    runs: [aRun("a", { phase: "Succeeded" })],
    waits: [],
  };
  expect(summaryLines(view, view.runs, tails({ "uid-a": ["a warning"] }), options)).toEqual([
    "✔ ci-1  Succeeded",
    "✔ a  Succeeded",
  ]);
});

const failures: Record<string, { run: Run; stderr: string[]; want: string[] }> = {
  "a message that quotes stderr needs no repetition": {
    run: aRun("a", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1: one\ntwo" }),
    stderr: ["one", "two", ""],
    want: ["a failed: ExitNonZero: The program exited with a non-zero exit code. Read the Run's logs."],
  },
  "the last lines are shown if the message does not quote stderr": {
    run: aRun("a", { phase: "Timeout", reason: "Timeout", message: "the attempt ran longer than 1s" }),
    stderr: ["still\u0007 waiting"],
    want: [
      "a failed: Timeout: The attempt exceeded its timeout. Increase the timeout, or make the program faster.",
      "  last lines:",
      "    still\\u0007 waiting",
    ],
  },
  "error annotations lead, however much output follows them": {
    run: aRun("a", { phase: "Failed", reason: "ExitNonZero", message: "exit code 1" }),
    stderr: [
      "::error file=a.ts,line=3::expected 1%0Agot 2",
      "::error::and \u0007more",
      ...Array(150).fill("PASS a.test.ts"),
    ],
    want: ["a failed: a.ts:3: expected 1", "    got 2", "  and \\u0007more"],
  },
  "a step is labeled with its job": {
    run: aStepRun("ci-1", "build", "test", { phase: "Failed", reason: "ArtifactInvalid", message: "m" }),
    stderr: [],
    want: [expect.stringMatching(/^build\/test failed: ArtifactInvalid: .+\. .+\.$/)] as string[],
  },
  "an unknown reason is shown without advice": {
    run: aRun("a", { phase: "Failed", reason: "toString" }),
    stderr: [],
    want: ["a failed: toString"],
  },
};

test.each(Object.entries(failures))("%s", (_, { run, stderr, want }) => {
  const view = { workflowRuns: [aWorkflowRun("ci-1", {}, "Failed")], runs: [], waits: [] };
  const lines = summaryLines(view, [run], tails({ [run.metadata.uid]: stderr }), options);
  expect(lines).toEqual(["✖ ci-1  Failed", "", ...want]);
});

test("failures are red when colors are enabled", () => {
  const run = aRun("a", { phase: "Failed", reason: "x" });
  const lines = summaryLines({ workflowRuns: [], runs: [run], waits: [] }, [run], tails({}), {
    ...options,
    color: true,
  });
  expect(lines.at(-1)).toBe("\u001b[31ma failed: x\u001b[0m");
});

test("on a terminal, 200 successful jobs are collapsed into a count", () => {
  const jobs = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`j${n}`, { phase: "Succeeded" as const }]));
  const view = { workflowRuns: [aWorkflowRun("ci-1", jobs, "Succeeded")], runs: [], waits: [] };
  expect(summaryLines(view, [], tails({}), options)).toHaveLength(201);
  expect(summaryLines(view, [], tails({}), { ...options, height: 30 })).toEqual([
    "✔ ci-1  Succeeded",
    "└─ ✔ 200 others  Succeeded",
  ]);
});

test.each([
  ["step", { continued: true }, {}],
  ["job", {}, { continued: true }],
])("a failure that continue-on-error on the %s tolerates is not listed", (_, onStep, onJob) => {
  const run = aStepRun("ci-1", "build", "test", { phase: "Failed", reason: "x" });
  const steps = [{ name: "test", phase: "Failed" as const, runName: run.metadata.name, ...onStep }];
  const jobs = { build: { phase: "Failed" as const, steps, ...onJob } };
  const view = { workflowRuns: [aWorkflowRun("ci-1", jobs, "Succeeded")], runs: [], waits: [] };
  expect(summaryLines(view, [run], tails({}), options).join("\n")).not.toContain("build/test failed");
});
