import { expect, test } from "vitest";
import type { WorkspaceSave } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { observedStateOf } from "#test/support/large-workflows.ts";
import { timestamp } from "#util/time.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { maxStatusBytes } from "#workflows/runs/status-budget.ts";
import { advance } from "../run/advance.ts";

const archive = `save.1@sha256:${"0".repeat(64)}`;

/** Returns a job at a gate after its workspace has reported a save. */
function jobAfter(result: Partial<WorkspaceSave>, outputBytes: number): JobStatus | undefined {
  const run: WorkflowRun = {
    metadata: { name: "ci", namespace: "default", uid: "uid" },
    spec: { jobs: { a: { "runs-on": "bash", steps: [{ name: "gate", suspend: {} }, { run: "true" }] } } },
  };
  const status = { ...advance(observedStateOf(run), 0).status, outputs: { filler: "x".repeat(outputBytes) } };
  const workspace = {
    metadata: { name: workspaceNameOf(run, "a", {}), uid: "workspace" },
    spec: { runtime: "bash" },
    status: { phase: "Bound", save: { reason: "NodeDrain", time: timestamp(0), ...result } },
  } as const;
  return advance(observedStateOf({ ...run, status }, [], [workspace]), 0).status.jobs?.a;
}

test.each([
  ["has space records", 0, [1, "no space"]],
  ["is full omits", maxStatusBytes, [undefined, undefined]],
])("a status that %s the details of a move, and keeps the archive", (_, bytes, details) => {
  const movedJob = jobAfter({ archive }, bytes);
  expect(movedJob?.savedFiles).toBe(archive);
  expect([movedJob?.moves?.length, jobAfter({ error: "no space" }, bytes)?.cannotMove]).toEqual(details);
});
