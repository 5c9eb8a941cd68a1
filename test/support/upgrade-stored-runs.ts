/** WorkflowRuns whose data is outside their own object: in the archive, and in status pages. */
import { expect, vi } from "vitest";
import { archivedWorkflowRuns } from "#api/archive/api.ts";
import { isArchived } from "#api/archive/state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { createSummaryClient } from "#kube/client.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import type { Cluster } from "#sdk/index.ts";
import { namespace } from "#test/integration/support/cluster.ts";
import { until } from "#test/integration/support/until.ts";
import { oversizedJobs } from "./large-workflows.ts";

const timeout = 240_000;
const archived = { name: "archived", namespace };
const large = { name: "large", namespace };

/** Fails in its first attempt. A Retry succeeds only if it receives the artifact of that attempt. */
const jobs = {
  build: { "runs-on": "bash", steps: [{ run: "echo built | tee $KRUNTIME_ARTIFACTS_DIR/app" }] },
  deploy: {
    "runs-on": "bash",
    needs: ["build"],
    steps: [
      {
        artifacts: [{ from: "jobs.build.artifacts.app", path: "app" }],
        run: 'test "$(cat app) ${{ run.attempt }}" = "built 2"',
      },
    ],
  },
};

export type StoredRuns = Readonly<Record<"archived" | "large", WorkflowRun>>;

/** Stores a failed run that exists only in the archive, and a large run that waits at a gate in its second attempt. */
export async function storeRuns(client: Client): Promise<StoredRuns> {
  const api = client.of(workflowRuns);
  await api.create({ metadata: archived, spec: { jobs } });
  await until(client, workflowRuns, archived, isArchived, timeout);
  await api.delete(archived);
  await vi.waitFor(async () => expect(await ignoreNotFound(api.get(archived))).toBeUndefined(), { timeout });

  const produce = 'echo "n=${{ matrix.n }}" | tee "$KRUNTIME_OUTPUTS" "$KRUNTIME_ARTIFACTS_DIR/part-${{ matrix.n }}"';
  await api.create({ metadata: large, spec: { jobs: oversizedJobs(produce, "exit") } });
  const summaries = createSummaryClient(client.transport);
  const { status } = await until(summaries, workflowRuns, large, isArchived, timeout);
  expect(status?.jobDetails?.pages.length).toBeGreaterThan(0);
  await client
    .of(workflowActions)
    .create({ metadata: large, spec: { workflowRef: { name: large.name }, action: "Retry" } });
  const isWaiting = (run: WorkflowRun) => run.status?.jobs?.publish?.phase === "Suspended";
  return {
    archived: await client.of(archivedWorkflowRuns).get(archived),
    large: await until(client, workflowRuns, large, isWaiting, timeout),
  };
}

/**
 * Checks that the runs of {@link storeRuns} are complete, and that they continue without repeating a successful job.
 */
export async function expectRuns(client: Client, cluster: Cluster, stored: StoredRuns): Promise<void> {
  const { uid } = stored.archived.metadata;
  expect(await client.of(archivedWorkflowRuns).get(archived)).toMatchObject(stored.archived);
  expect(await cluster.listArchivedWorkflowRuns({ name: archived.name, phase: "Failed" })).toMatchObject([{ uid }]);
  const lines = await Array.fromAsync(cluster.workflowRunLogs(uid));
  expect(lines.filter(({ stream }) => stream === "stdout")).toMatchObject([{ message: "built" }]);
  await cluster.retryWorkflowRun(uid);
  expect(await cluster.waitForWorkflowRun(archived.name)).toMatchObject({
    phase: "Succeeded",
    jobs: { build: { attempt: 1 }, deploy: { attempt: 2 } },
  });

  await cluster.resumeWorkflowRun(large.name);
  await cluster.waitForWorkflowRun(large.name);
  const { publish: _, ...finished } = stored.large.status?.jobs ?? {};
  expect(Object.values(finished).flatMap(({ steps = [] }) => steps)).toHaveLength(24 * 128);
  expect((await client.of(workflowRuns).get(large)).status).toMatchObject({ phase: "Succeeded", jobs: finished });
}
