import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { verbsFor } from "./verbs.ts";

function requestsAt(startTime: string): string[] | undefined {
  const jobs = { a: { phase: "Suspended", steps: [{ name: "ask", phase: "Suspended", startTime }] } };
  const run = { metadata: { uid: "u" }, status: { phase: "Suspended", suspended: true, jobs } };
  return verbsFor(run as unknown as WorkflowRun)[0]?.parameters?.resume?.requests;
}

test("the Resume of a run names the requests that are waiting", () => {
  expect(requestsAt("2026-01-01T00:00:00Z")).toEqual(["name=a/ask,startTime=2026-01-01T00:00:00Z"]);
});
