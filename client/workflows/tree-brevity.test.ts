import { expect, test } from "vitest";
import type { JobPhase } from "#api/kinds/workflow-run.ts";
import { renderTree } from "./tree.ts";

test("200 jobs fit on 30 lines: the failed one, some at work, and counts", () => {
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
