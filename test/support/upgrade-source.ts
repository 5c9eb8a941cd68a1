/** A project that an earlier release has deployed, and whose source the current release gives to jobs. */
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import { apiVersion } from "#api/labels.ts";
import type { Cluster } from "#sdk/index.ts";

const name = "project";
const check = { run: "./check" };
const jobs = {
  before: { "runs-on": "bash", steps: [check] },
  approve: { "runs-on": "bash", needs: "before", steps: [{ name: "gate", suspend: {} }] },
  after: { "runs-on": "bash", needs: "approve", steps: [check] },
};

async function startUntilGate(cluster: Cluster, run: string): Promise<void> {
  await cluster.submitWorkflow(name, { name: run });
  await cluster.waitForGate(run);
}

async function expectToFinish(cluster: Cluster, run: string): Promise<void> {
  await cluster.resumeWorkflowRun(run);
  expect(await cluster.waitForWorkflowRun(run)).toMatchObject({ phase: "Succeeded" });
}

/** Deploys a Workflow with a source, and leaves one of its runs at a gate. */
export async function storeSource(cluster: Cluster): Promise<void> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "krt-upgrade-"));
  const file = join(folder.path, "workflow.yaml");
  const workflow = { apiVersion, kind: "Workflow", metadata: { name }, spec: { source: { path: "." }, jobs } };
  await writeFile(file, JSON.stringify(workflow));
  await writeFile(join(folder.path, "data"), "kept");
  await writeFile(join(folder.path, "check"), "#!/bin/sh\ngrep kept data\n", { mode: 0o755 });

  await cluster.deployWorkflowFile(file);
  await startUntilGate(cluster, "project-earlier");
}

/** Checks that the waiting run and a new run both get the files that {@link storeSource} deployed. */
export async function expectSource(cluster: Cluster): Promise<void> {
  await expectToFinish(cluster, "project-earlier");

  await startUntilGate(cluster, "project-later");
  await expectToFinish(cluster, "project-later");
}
