import { expect, test } from "vitest";
import type { JobPhase } from "#api/kinds/workflow-run.ts";
import { causeOf } from "#machines/job/status.ts";
import { failureCauseOf } from "#machines/workflow-run/status.ts";
import { renderTree } from "./tree.ts";

test("200 jobs fit on 30 lines, showing the failed job, some running jobs, and counts", () => {
  const phaseOf = (n: number): JobPhase =>
    n === 150 ? "Failed" : n < 100 ? "Succeeded" : n < 140 ? "Running" : "Queued";
  const instances = Array.from({ length: 200 }, (_, n) => [`test.${n}`, { phase: phaseOf(n), matrix: { n } }]);
  const jobs = { test: { phase: "Running", instances: 200 }, ...Object.fromEntries(instances) };
  const lines = renderTree(
    { metadata: { uid: "uid", name: "ci" }, spec: {}, status: { phase: "Running", jobs } },
    { now: 0, height: 30 },
  );
  expect(lines.length).toBeLessThanOrEqual(30);
  expect(lines.join("\n")).toMatch(
    /test.100 .*Running.*test.150 \(150\) +Failed.*100 others +Succeeded.*20 others +Running.*59 others +Queued/s,
  );
});

test("the successful instances of a matrix are folded on request, and other jobs are not", () => {
  const instances = [0, 1, 2].map((n) => [`test.${n}`, { phase: n === 1 ? "Failed" : "Succeeded", matrix: { n } }]);
  const succeeded = { phase: "Succeeded" };
  const jobs = {
    a: succeeded,
    b: succeeded,
    test: { phase: "Failed", instances: 3 },
    ...Object.fromEntries(instances),
  };
  const run = { metadata: { uid: "uid", name: "ci" }, spec: {}, status: { phase: "Failed" as const, jobs } };
  expect(renderTree(run, { now: 0, foldMatrices: true })).toEqual([
    "✖ ci  Failed  4/5 jobs, 1 failed",
    "├─ ✔ a  Succeeded",
    "├─ ✔ b  Succeeded",
    "└─ ✖ test  Failed",
    "   ├─ ✖ test.1 (1)  Failed",
    "   └─ ✔ 2 instances  Succeeded",
  ]);
  expect(renderTree(run, { now: 0 })).toHaveLength(7);
});

const failedStep = {
  name: "test",
  phase: "Failed" as const,
  reason: "ExitNonZero",
  message: "no such file\nat line 3",
};
const withJob = (job: { reason: string; message: string }) => {
  const jobs = { build: { phase: "Failed" as const, ...job, steps: [failedStep] } };
  const status = { phase: "Failed" as const, ...failureCauseOf(jobs), jobs };
  return renderTree({ metadata: { uid: "uid", name: "ci" }, spec: {}, status }, { now: 0 }).join("\n");
};

test("a step's failure reason appears once, at the step", () => {
  const tree = withJob(causeOf([failedStep]));
  expect(tree.match(/no such file/g)).toHaveLength(1);
  expect(tree).not.toContain("did not succeed");
});

test("a job keeps a reason that is specific to it", () => {
  const tree = withJob({ reason: "Timeout", message: "it ran longer than 5m" });
  expect(tree.match(/it ran longer than 5m|no such file/g)).toEqual(["it ran longer than 5m", "no such file"]);
});
