/** A steady stream of short workflows during an upgrade. Their work meets every mix of old and new components. */
import { expect } from "vitest";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { Cluster } from "#sdk/index.ts";

const clients = 3;
const workflow: WorkflowRunSpec = {
  jobs: {
    items: { "runs-on": "bash", batch: { items: '["a", "b"]', artifacts: true, run: 'echo "$1" > "$1.txt"' } },
    check: {
      "runs-on": "bash",
      needs: ["items"],
      steps: [
        { artifacts: [{ from: "jobs.items.artifacts.files", path: "files" }], run: "cat files/[ab].txt > all" },
        { run: 'test "$(echo $(cat all))" = "a b"' },
      ],
    },
  },
};

/** Returns a function that stops the stream, and checks that every run has succeeded. */
export function startLoad(cluster: Cluster): () => Promise<void> {
  let isEnding = false;
  let started = 0;
  const failures: unknown[] = [];
  async function submitUntilEnd(): Promise<void> {
    while (!isEnding) {
      const name = `load-${started++}`;
      await cluster.submitWorkflow(workflow, { name });
      const result = await cluster.waitForWorkflowRun(name);
      if (result.phase !== "Succeeded") failures.push(result);
    }
  }

  const streams = Array.from({ length: clients }, () => submitUntilEnd().catch((error) => failures.push(error)));
  return async () => {
    isEnding = true;
    await Promise.all(streams);
    console.log(`${started} workflows ran during the change`);
    expect(failures).toEqual([]);
    expect(started).toBeGreaterThan(clients);
  };
}
