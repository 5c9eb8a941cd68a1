import { expect, test } from "vitest";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { needsPages } from "./pages.ts";

const run = { metadata: { name: "reports", uid: "uid" }, spec: { workflowRef: { name: "w" } } };

function withOutputs(report: string): WorkflowRunStatus {
  const job = { phase: "Succeeded", outputs: { report } } as const;
  return { phase: "Running", jobs: Object.fromEntries(Array.from({ length: 90 }, (_, n) => [`a.${n}`, job])) };
}

test("markup counts with the escapes that the API server stores, which can exceed the limit of etcd", () => {
  expect(needsPages(run, withOutputs("(td)1(/td)".repeat(700)))).toBe(false);
  expect(needsPages(run, withOutputs("<td>1</td>".repeat(700)))).toBe(true);
});
