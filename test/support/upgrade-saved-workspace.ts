/** A workspace that an earlier release has saved, and that the current release restores. */
import { expect } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import type { Cluster } from "#sdk/index.ts";
import { bashRun, namespace } from "#test/integration/support/cluster.ts";
import { until } from "#test/integration/support/until.ts";

const timeout = 120_000;
const runtime = "bash";
const saved = { name: "saved", namespace };

async function runInWorkspace(client: Client, name: string, script: string): Promise<void> {
  await client.of(runs).create(bashRun(name, script, { workspace: { name } }));
  const { status } = await until(client, runs, { name, namespace }, (run) => !!run.status?.completionTime, timeout);
  expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
}

export async function storeSavedWorkspace(client: Client): Promise<void> {
  const api = client.of(persistentWorkspaces);
  await client.of(runtimes).patch({ name: runtime, namespace }, { spec: { saveWorkspaces: true } });
  await api.create({ metadata: saved, spec: { runtime } });
  await runInWorkspace(client, saved.name, 'echo 1 >file; ln -s "$PWD/file" link; echo 2 >~/in-home');
  await api.patch(saved, { spec: { save: true } });
  await until(client, persistentWorkspaces, saved, ({ status }) => !!status?.save?.archive, timeout);
}

export async function expectSavedWorkspace(client: Client): Promise<void> {
  const api = client.of(persistentWorkspaces);
  const restoreFrom = { name: saved.name, archive: (await api.get(saved)).status?.save?.archive ?? "" };
  await api.create({ metadata: { name: "restored", namespace }, spec: { runtime, restoreFrom } });
  await runInWorkspace(client, "restored", 'test link -ef file && test "$(cat link)$(cat ~/in-home)" = 12');
}

/** Leaves a failed job whose files were saved because a rollout replaced its Pod. The Runtime must save workspaces. */
export async function storeFailedJob(client: Client): Promise<void> {
  const metadata = { name: "failed-job", namespace };
  const steps = [{ run: "echo 1 >file" }, { run: 'test "$(cat file)${{ run.attempt }}" = 12' }];
  await client.of(workflowRuns).create({ metadata, spec: { jobs: { job: { "runs-on": runtime, steps } } } });
  await until(client, workflowRuns, metadata, ({ status }) => status?.phase === "Failed", timeout);

  const template = { metadata: { annotations: { "example.com/restart": "1" } } };
  await client.of(runtimes).patch({ name: runtime, namespace }, { spec: { template, rollout: { waitTimeout: "1s" } } });
  const selection = { namespace, labelSelector: `${labels.workflowRun}=${metadata.name}` };
  const [workspace = expect.unreachable()] = (await client.of(persistentWorkspaces).list(selection)).items;
  const { name } = workspace.metadata;
  await until(client, persistentWorkspaces, { name, namespace }, ({ status }) => !!status?.save?.archive, timeout);
}

export async function expectFailedJob(cluster: Cluster): Promise<void> {
  await cluster.retryWorkflowRun("failed-job", { fromFailedStep: true });
  const result = await cluster.waitForWorkflowRun("failed-job");
  expect(result, JSON.stringify(result)).toMatchObject({ phase: "Succeeded" });
}
