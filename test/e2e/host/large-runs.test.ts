/** Clients work with a run whose jobs are stored outside its status. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { gatewayAddress } from "#api/gateway/api.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { configMaps, controllerRevisions, persistentVolumeClaims } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import type { GatewayClient } from "#sdk/index.ts";
import { pythonDependencies, thisMachine } from "#test/clients/machine.ts";
import { Relay } from "#test/clients/relay.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { oversizedJobs } from "#test/support/large-workflows.ts";

const metadata = { name: "large", namespace };
let cluster: TestCluster;
let progress = "";

async function krt(...args: string[]): Promise<string> {
  const { out, err } = await krtInProcess(cluster.cluster.kubeconfig, args);
  return out + err;
}

beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const produce = 'echo "n=${{ matrix.n }}" | tee "$KRUNTIME_OUTPUTS" "$KRUNTIME_ARTIFACTS_DIR/part-${{ matrix.n }}"';
  await cluster.create(workflowRuns, { metadata, spec: { jobs: oversizedJobs(produce, "exit") } });
  [progress] = await Promise.all([krt("workflow", "watch", "large"), pythonDependencies()]);
}, 300_000);
afterAll(() => cluster.stop());

test("krt shows the steps and logs of every instance", async () => {
  expect(progress).toMatch(/build.*23.*make/);
  expect(progress).toMatch(/23 instances {2}Succeeded/);
  expect(await krt("workflow", "get", "large")).toMatch(/check.*exit code 7/);
  expect((await krt("logs", "workflowrun/large")).match(/n=\d+$/gm)).toHaveLength(24);
});

test.each(["TypeScript", "sync Python"] as const)("%s reads the complete run on both routes", async (sdk) => {
  await using cleanup = new AsyncDisposableStack();
  const machine = thisMachine(cluster.directory);
  const relay = cleanup.adopt(new Relay(machine.spawn(await machine.driver(sdk))), (started) => started.close());
  const { data } = await cluster.client.of(configMaps).get(gatewayAddress);
  const gateway = { url: data?.url ?? "", ca: data?.["ca.crt"] ?? "", token: await cluster.token() };
  for (const settings of [{ kubeconfig: cluster.cluster.kubeconfig }, { gateway }]) {
    const client = cleanup.adopt(
      await relay.connect<GatewayClient>({ ...settings, namespace }),
      async (open) => void (await open.close()),
    );
    const run = await client.waitForWorkflowRun("large");
    expect(Object.values(run.jobs).flatMap(({ steps }) => steps)).toHaveLength(24 * 128);
    expect(run.jobs["build.3"]?.steps[127]).toMatchObject({ name: "check", exitCode: 7 });
    expect(run.jobs["build.11"]?.outputs).toEqual({ n: "11" });
    expect(await client.listWorkflowRuns()).toEqual([run]);
    const file = join(cluster.directory, `${sdk}-${Object.keys(settings)}`);
    await client.downloadWorkflowRunArtifact("large", "part-11", file);
    expect(await readFile(file, "utf8")).toBe("n=11\n");
    if ("kubeconfig" in settings) {
      const lines = await Array.fromAsync(client.workflowRunLogs("large"));
      expect(lines.filter(({ stream }) => stream === "stdout")).toHaveLength(24);
    }
  }
});

describe("after a page was deleted", () => {
  beforeAll(async () => {
    const { status } = await createSummaryClient(cluster.client.transport).of(workflowRuns).get(metadata);
    await cluster.client.of(controllerRevisions).delete({ namespace, name: status?.jobDetails?.pages[0] ?? "" });
  });

  test("krt warns about the summary, and does not report empty logs as a success", async () => {
    const warning = expect.stringMatching(/^Warning: WorkflowRun large .* summary/);
    const run = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
    expect(await run("workflow", "get", "large")).toMatchObject({ code: 0, err: warning });
    expect(await run("artifact", "list", "large")).toMatchObject({ code: 0, err: warning });
    expect(await run("logs", "workflowrun/large", "--job", "build.5")).toMatchObject({ code: 1, err: warning });
  });

  test.each(["TypeScript", "sync Python"] as const)("%s reports that the jobs are incomplete", async (sdk) => {
    await using cleanup = new AsyncDisposableStack();
    const machine = thisMachine(cluster.directory);
    const relay = cleanup.adopt(new Relay(machine.spawn(await machine.driver(sdk))), (started) => started.close());
    const client = cleanup.adopt(
      await relay.connect<GatewayClient>({ kubeconfig: cluster.cluster.kubeconfig, namespace }),
      async (open) => void (await open.close()),
    );
    expect(await client.getWorkflowRun("large")).toMatchObject({ phase: "Failed", jobsIncomplete: true });
    expect(await Array.fromAsync(client.workflowRunLogs("large"))).toMatchObject([
      { stream: "system", message: expect.stringContaining("only a summary") },
    ]);
  });
});
