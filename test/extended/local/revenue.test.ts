import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { nodeLayout } from "#local/node/layout.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import {
  followRevenueExample,
  gitSecret,
  revenueRequirements,
  startRevenueRepository,
} from "#test/support/revenue-example.ts";
import { PageShell } from "#test/support/task-page.ts";
import { startWheelServer } from "#test/support/wheel-server.ts";

test("a run of the revenue example keeps its code, from a folder and from Git", { timeout: 1_200_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const wheels = stack.use(await startWheelServer("127.0.0.1", revenueRequirements));
  const git = stack.use(await startRevenueRepository("127.0.0.1"));
  const cluster = await TestCluster.start({ storage: "sqlite", pool: { sweepIntervalMs: 10_000 } });
  stack.defer(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(secrets, gitSecret(namespace, git));
  await cluster.create(runtimes, bashRuntime());
  const template = { spec: { containers: [{ name: "runtime", image: "python", env: wheels.env }] } };
  await cluster.create(runtimes, bashRuntime({ template, secrets: ["git"] }, "python"));
  const kubectl = (await promisify(execFile)("scripts/kubectl/build.sh")).stdout.trim();
  const shell = stack.use(await PageShell.open({ kubectl }, { KUBECONFIG: cluster.cluster.kubeconfig }));
  const storeDirectory = nodeLayout(cluster.directory).claim(namespace, claim.metadata.name);
  await followRevenueExample({ client: cluster.client, namespace, storeDirectory, shell, git, wheels });
});

test("the revenue example runs without a cluster", { timeout: 600_000 }, async () => {
  await using shell = await PageShell.open({}, {});
  expect(await shell.run("krt local run examples/revenue --follow")).toContain("Plotted 3 regions");
});

test("the task page shows the example's Workflow", async () => {
  const manifest = await readFile("examples/revenue/workflow.yaml", "utf8");
  expect(await readFile("docs/tasks/python-project.md", "utf8")).toContain(manifest.replace(/^#.*\n/gm, ""));
});
