/** An upgrade updates the CRDs, which are ordinary chart templates, and preserves user objects. */
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Client } from "#kube/resource.ts";
import { bashRun, bashRuntime, finished, installPlatform, podsOf, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, attempt, kubectl, testNamespace, until } from "#test/cluster/support.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "krt-chart-"));
  await installPlatform();
});
afterAll(async () => {
  await rm(directory, { recursive: true, force: true });
  await installPlatform();
});

/** Builds a chart like an earlier release's, which lacks a kind, a field and the phase rule. */
async function olderChart(): Promise<string> {
  const chart = join(directory, "kruntimes");
  await cp("charts/kruntimes", chart, { recursive: true });
  const kinds = join(chart, "generated/crds");
  await rm(join(kinds, "kruntimes.io_workflowactions.yaml"));
  const path = join(kinds, "kruntimes.io_runs.yaml");
  const crd = parse(await readFile(path, "utf8"));
  const { spec, status } = crd.spec.versions[0].schema.openAPIV3Schema.properties;
  delete spec.properties.priority;
  const rules = spec["x-kubernetes-validations"] as { fieldPath?: string }[];
  spec["x-kubernetes-validations"] = rules.filter(({ fieldPath }) => fieldPath !== ".priority");
  delete status["x-kubernetes-validations"];
  await writeFile(path, stringify(crd));
  expect(await readdir(kinds)).toHaveLength((await readdir("charts/kruntimes/generated/crds")).length - 1);
  return chart;
}

/** The controller retries a missing kind with a backoff, so it needs some time to notice the new CRD. */
async function expectResumeToWork(client: Client, namespace: string): Promise<void> {
  const metadata = { name: "suspended", namespace };
  const jobs = { only: { "runs-on": "bash", steps: [{ run: "true" }] } };
  await client.of(workflowRuns).create({ metadata, spec: { jobs, suspend: true } });
  await until(client, workflowRuns, metadata, ({ status }) => status?.suspended === true);
  await client
    .of(workflowActions)
    .create({ metadata, spec: { action: "Resume", workflowRef: { name: metadata.name } } });
  const { status } = await until(client, workflowRuns, metadata, (run) => hasEnded(run.status?.phase));
  expect(status?.phase).toBe("Succeeded");
}

test("upgrading older CRDs adds the missing kind, field and rule without losing a Run", {
  timeout: 360_000,
}, async () => {
  const client = adminClient();
  await using namespace = await testNamespace("upgrade");
  await installPlatform({}, { chart: await olderChart() });
  // A controller that is still starting would wait for the missing CRD. A ready Runtime shows that it has started.
  await readyRuntime(client, bashRuntime(namespace.name));
  // Simulate a cluster that never had this CRD. An earlier release could not have kept it.
  await kubectl(["delete", "crd", "workflowactions.kruntimes.io", "--timeout=60s"]);
  const before = await client.of(runs).create(bashRun(namespace.name, "before", "true"));
  const ended = await finished(client, before);
  const warm = (await podsOf(client, namespace.name, "bash")).map(({ metadata }) => metadata.uid);
  const explain = (path: string) => attempt("kubectl", ["explain", path]);
  expect((await explain("runs.spec.priority")).code).toBe(1);

  await installPlatform();
  await kubectl(["wait", "crd/workflowactions.kruntimes.io", "--for=condition=Established", "--timeout=30s"]);
  await expect.poll(async () => (await explain("runs.spec.priority")).code, { timeout: 60_000, interval: 500 }).toBe(0);
  expect((await client.of(runs).get(before.metadata)).status).toEqual(ended.status);
  const illegal = { ...ended, status: { ...ended.status, phase: "Running" } } as typeof ended;
  await expect(client.of(runs).update(illegal, "status")).rejects.toThrow(/not allowed by the run statechart/);
  const after = await client.of(runs).create(bashRun(namespace.name, "after", "true", { priority: 5 }));
  expect((await finished(client, after)).status?.phase).toBe("Succeeded");
  expect((await podsOf(client, namespace.name, "bash")).map(({ metadata }) => metadata.uid)).toEqual(warm);
  await expectResumeToWork(client, namespace.name);
});
