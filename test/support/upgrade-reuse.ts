/** A run in which an earlier release has adopted the files of a batch job. */
import { expect } from "vitest";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import type { Cluster } from "#sdk/index.ts";

const workflowWith = (check: string): WorkflowRunSpec => ({
  jobs: {
    items: { "runs-on": "bash", batch: { items: '["a", "b"]', artifacts: true, run: 'echo "$1" > "$1.txt"' } },
    check: {
      "runs-on": "bash",
      needs: ["items"],
      steps: [{ artifacts: [{ from: "jobs.items.artifacts.files", path: "files" }], run: check }],
    },
  },
});

const readsFiles = 'test "$(cat files/a.txt)$(cat files/b.txt)" = ab';
const kept = { items: { keptFrom: "reuse-first" } };

/** Leaves a failed run, and a run that reuses it and succeeds only in its second attempt. */
export async function storeReusedRun(cluster: Cluster): Promise<void> {
  await cluster.submitWorkflow(workflowWith("false"), { name: "reuse-first" });
  await cluster.waitForWorkflowRun("reuse-first");

  const fixed = workflowWith(`${readsFiles} && test \${{ run.attempt }} = 2`);
  await cluster.submitWorkflow(fixed, { name: "reuse-second", reuse: "reuse-first" });
  expect(await cluster.waitForWorkflowRun("reuse-second")).toMatchObject({ phase: "Failed", jobs: kept });
}

/** Checks that both a new run and a Retry get the adopted files, without running the batch job again. */
export async function expectReusedRun(cluster: Cluster): Promise<void> {
  // The Retry comes first, because a continued run would need an option that a cluster rejects after a rollback.
  await cluster.retryWorkflowRun("reuse-second");
  expect(await cluster.waitForWorkflowRun("reuse-second")).toMatchObject({ phase: "Succeeded", jobs: kept });

  await cluster.submitWorkflow(workflowWith(readsFiles), { name: "reuse-third", reuse: "reuse-second" });
  expect(await cluster.waitForWorkflowRun("reuse-third")).toMatchObject({ phase: "Succeeded", jobs: kept });
}

/** Each item records the version of its job, and only the items in `good` succeed. */
const itemsWith = (version: number, good: string): WorkflowRunSpec => ({
  jobs: {
    items: {
      "runs-on": "bash",
      batch: { items: '["a", "b", "c"]', artifacts: true, run: `[[ ${good} = *$1* ]] && echo ${version} > "$1.txt"` },
    },
    check: {
      "runs-on": "bash",
      needs: ["items"],
      steps: [
        {
          artifacts: [{ from: "jobs.items.artifacts.files", path: "files" }],
          run: 'test "$(cat files/a.txt)$(cat files/b.txt)$(cat files/c.txt)" = 123',
        },
      ],
    },
  },
});

/** Leaves a failed batch job that has kept one item of an earlier run, and has finished another item. */
export async function storeKeptItems(cluster: Cluster): Promise<void> {
  await cluster.submitWorkflow(itemsWith(1, "a"), { name: "items-first" });
  await cluster.waitForWorkflowRun("items-first");

  await cluster.submitWorkflow(itemsWith(2, "ab"), { name: "items-second", reuse: "items-first", keep: ["items"] });
  expect(await cluster.waitForWorkflowRun("items-second")).toMatchObject({ phase: "Failed" });
}

export async function expectKeptItems(cluster: Cluster): Promise<void> {
  await cluster.submitWorkflow(itemsWith(3, "abc"), { name: "items-third", reuse: "items-second", keep: ["items"] });
  const result = await cluster.waitForWorkflowRun("items-third");
  expect(result, JSON.stringify(result)).toMatchObject({ phase: "Succeeded" });
}
