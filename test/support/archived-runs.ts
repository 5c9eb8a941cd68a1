/** Produces runs that exist only in the archive of a local cluster. */
import { isArchived } from "#api/archive/state.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns, workflows } from "#api/resources.ts";
import { eventually } from "#system/testing/eventually.ts";
import { expression, job } from "#test/integration/browser/sample-workflows.ts";
import { namespace, type TestCluster } from "#test/integration/support/cluster.ts";

/**
 * Creates the Workflow `release`. It stores an artifact, calls a Workflow, and fails unless its input `target` is
 * `staging`.
 */
export async function createRelease(cluster: TestCluster): Promise<void> {
  const checks = {
    lint: job([], { name: "style", run: 'echo style is fine | tee "$KRUNTIME_ARTIFACTS_DIR/lint.txt"' }),
  };
  await cluster.create(workflows, { metadata: { name: "checks", namespace }, spec: { jobs: checks } });
  const env = { TARGET: expression("inputs.target") };
  const jobs = {
    build: job([], {
      name: "Pack the app",
      env,
      run: 'echo "built for $TARGET" | tee "$KRUNTIME_ARTIFACTS_DIR/app.txt"',
    }),
    verify: { uses: "checks" },
    deploy: job(["build", "verify"], { name: "push", env, run: 'echo "pushing to $TARGET"; [ "$TARGET" = staging ]' }),
  };
  await cluster.create(workflows, {
    metadata: { name: "release", namespace },
    spec: { inputs: { target: { type: "string" } }, jobs },
  });
}

export async function runRelease(cluster: TestCluster, name: string, target: string): Promise<WorkflowRun> {
  const spec = { workflowRef: { name: "release" }, inputs: { target } };
  await cluster.create(workflowRuns, { metadata: { name, namespace }, spec });
  return cluster.until(workflowRuns, name, isArchived);
}

/** Deletes the cluster's only top-level run once it is archived, and waits until all of its objects are deleted. */
export async function leaveCluster(cluster: TestCluster, name: string): Promise<void> {
  const { client } = cluster;
  await cluster.until(workflowRuns, name, isArchived);
  await client.of(workflowRuns).delete({ name, namespace });
  const lists = () => Promise.all([client.of(runs).list(), client.of(workflowRuns).list()]);
  await eventually(
    "the run leaves the cluster",
    async () => (await lists()).every(({ items }) => items.length === 0),
    60_000,
  );
}
