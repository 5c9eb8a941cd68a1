import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { verbsFor } from "./verbs.ts";

test("the Resume of a run approves nothing, and offers the requests that are waiting", () => {
  const startTime = "2026-01-01T00:00:00Z";
  const jobs = { a: { phase: "Suspended", steps: [{ name: "ask", phase: "Suspended", startTime }] } };
  const run = { metadata: { uid: "u" }, status: { phase: "Suspended", suspended: true, jobs } };

  expect(verbsFor(run as unknown as WorkflowRun)[0]).toMatchObject({
    parameters: { resume: { requests: [] } },
    gates: [{ name: "a/ask", request: `name=a/ask,startTime=${startTime}` }],
  });
});
