/** A Retry of one matrix instance in a run with `spec.onlyJobs` (docs/concepts/failures.md#continue-with-fixed-code). */
import { expect } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";

const plain = { "runs-on": "bash", steps: [{ run: "true" }] };
const jobs = {
  other: plain,
  each: { ...plain, strategy: { matrix: { n: [1, 2] } } },
  last: { ...plain, needs: "each" },
};
const succeeded = { phase: "Succeeded" } as const;

/** The instances that stay valid, by the job that the run selects. */
const keptInstances = { each: ["each.0"], last: ["each.0"], other: [] };

export function checkSelection(): void {
  const compiled = compileWorkflow({ jobs });
  const plan = compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));
  const retry = { nodeFieldSelector: "name=each.1", restartSuccessful: true };
  const action = {
    metadata: { name: "act", uid: "act" },
    spec: { workflowRef: { name: "ci" }, action: "Retry", retry },
  };

  for (const [selected, expected] of Object.entries(keptInstances)) {
    const run: WorkflowRun = {
      metadata: { name: "ci", uid: "u" },
      spec: { jobs, onlyJobs: [selected] },
      status: {
        phase: "Succeeded",
        jobs: {
          other: succeeded,
          each: { ...succeeded, instances: 2 },
          "each.0": succeeded,
          "each.1": succeeded,
          last: succeeded,
        },
      },
    };

    const { snapshot, results } = applyActions(restoreWorkflowRun(run.status), [action], { run, plan, now: 0 });
    const after = snapshot.context.status.jobs ?? {};
    const kept = ["each.0", "each.1"].filter((id) => after[id]?.phase === "Succeeded");
    expect(results[0]?.outcome, results[0]?.message).toBe("Succeeded");
    expect(kept, selected).toEqual(expected);
  }
}
