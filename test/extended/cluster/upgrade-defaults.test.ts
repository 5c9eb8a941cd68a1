/** Upgrades both charts of the last release to the current defaults, with work in progress. */
import { afterAll, describe, expect, inject, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { connect } from "#sdk/index.ts";
import { openEmptyCluster } from "#test/cluster/empty-cluster.ts";
import { podsOf } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, helm, testNamespace, untilDeleted } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { root } from "#test/integration/support/krt.ts";
import { startLiveWork } from "#test/support/live-work.ts";
import { checkOutRelease, lastRelease } from "#test/support/releases.ts";
import type { PageShell } from "#test/support/task-page.ts";

const polling = { timeout: 300_000, interval: 1000 };
const demo = "workflow run -f examples/data-sharing/workflow.yaml --follow";

/** Only the platform's image is built for the last release. */
const image = { tag: "test" };
const values = { artifacts: { included: { image } }, runtimes: { bash: { image }, python: { image } } };

const withScript = (checkout: string, tag: string, namespace: string) =>
  `'${checkout}/scripts/install.sh' localhost --tag ${tag} -n ${namespace} --runtimes-values values.json`;

const withHelm = (checkout: string, tag: string, namespace: string) => `
  helm upgrade --install kruntimes '${checkout}/charts/kruntimes' -n kruntimes --create-namespace --wait \
    --set-string image.repository=localhost/kruntimes,image.tag=${tag}
  kubectl wait apiservices -l app.kubernetes.io/part-of=kruntimes --for=condition=Available --timeout=5m
  helm upgrade --install runtimes '${checkout}/charts/kruntimes-runtimes' -n ${namespace} --wait \
    --set-string imageRegistry=localhost,imageTag=test`;

/** Runs short workflows until the returned function is called, which checks that all of them have succeeded. */
async function startWorkflows(namespace: string): Promise<() => Promise<void>> {
  const cluster = await connect({ kubeconfig: inject("kubeconfig"), namespace });
  const workflow = { jobs: { work: { "runs-on": "bash", steps: [{ run: "echo a >a; sleep 3" }, { run: "cat a" }] } } };
  const failures: unknown[] = [];
  let isEnding = false;
  async function submitUntilEnd(): Promise<void> {
    for (let index = 0; !isEnding; index++) {
      await cluster.submitWorkflow(workflow, { name: `short-${index}` });
      const result = await cluster.waitForWorkflowRun(`short-${index}`);
      if (result.phase !== "Succeeded") failures.push(result);
    }
  }

  const stream = submitUntilEnd().catch((error) => failures.push(error));
  return async () => {
    isEnding = true;
    await stream;
    await cluster[Symbol.asyncDispose]();
    expect(failures).toEqual([]);
  };
}

/** Returns the settings of both releases that delete data. */
async function retentionSettings(namespace: string): Promise<string[]> {
  const platform = await helm(["get", "manifest", "kruntimes", "-n", "kruntimes"]);
  const pools = await helm(["get", "manifest", "runtimes", "-n", namespace]);
  const settings = [platform.match(/--retention-[a-z-]+=\w+/g), pools.match(/artifactRetention: .*/g)];
  return [...new Set(settings.flatMap((found) => found ?? []))];
}

describe.runIf(ownCluster)("an upgrade from the last release", { timeout: 1_800_000 }, () => {
  let shell: PageShell;
  let checkout: string;

  afterAll(async () => {
    await shell[Symbol.asyncDispose]();
    script("install-cluster.sh", "restore");
  });

  test.each([
    { tool: "scripts/install.sh", install: withScript, hasStore: true },
    { tool: "plain Helm", install: withHelm, hasStore: false },
  ])("with $tool loses nothing, fails no run, and turns on no retention", async ({ install, hasStore }) => {
    const client = adminClient();
    checkout = await checkOutRelease(lastRelease);
    await shell?.[Symbol.asyncDispose]();
    shell = await openEmptyCluster();
    script("release-image.sh", checkout, lastRelease);
    await using own = await testNamespace("defaults");
    const namespace = own.name;
    const krt = `krt -n ${namespace}`;
    await shell.writeFile("values.json", JSON.stringify(values));
    await shell.run(install(checkout, lastRelease, namespace));
    const retention = await retentionSettings(namespace);
    expect(retention.length > 0).toBe(hasStore);

    await shell.writeFile("kept.sh", 'echo logged; echo stored >"$KRUNTIME_ARTIFACTS_DIR/file"');
    if (hasStore) await shell.run(`${krt} run --runtime bash --name kept --file kept.sh`);
    const work = await startLiveWork(namespace);
    const oldPods = (await podsOf(client, namespace, "bash")).map(({ metadata }) => metadata.name);
    const endWorkflows = await startWorkflows(namespace);

    await shell.run(install(root, "test", namespace));

    await work.finish();
    const podNames = async () => (await client.of(pods).list({ namespace })).items.map(({ metadata }) => metadata.name);
    await expect.poll(async () => (await podNames()).filter((name) => oldPods.includes(name)), polling).toEqual([]);
    await endWorkflows();
    const { items } = await client.of(runs).list({ namespace });
    expect(items.filter(({ status }) => status?.phase === "Failed")).toEqual([]);
    expect(await retentionSettings(namespace)).toEqual(retention);
    expect(await shell.run(`${krt} ${demo}`)).toContain("artifact verified");
    if (!hasStore) return;

    const kept = await shell.run(`${krt} logs kept; ${krt} artifact download kept file; cat file`);
    expect(kept).toMatch(/^logged$.*^stored$/ms);
  });

  test("keeps the old defaults with --reuse-values, and runs jobs while the new store's volume does not bind", async () => {
    await using own = await testNamespace("no-volume");
    const namespace = own.name;
    const chart = `charts/kruntimes-runtimes -n ${namespace}`;
    const bash = async () => (await adminClient().of(runtimes).get({ namespace, name: "bash" })).spec;
    const images = "--set-string imageRegistry=localhost,imageTag=test";
    const small = "--set runtimes.python.enabled=false,runtimes.bash.replicas=1";
    await shell.run(`helm install runtimes '${checkout}'/${chart} ${images} ${small}`);
    await shell.run(`kubectl wait runtime/bash -n ${namespace} --for=condition=Ready --timeout=5m`);
    const before = await bash();
    const [oldPod = expect.unreachable()] = await podsOf(adminClient(), namespace, "bash");

    await shell.run(`helm upgrade runtimes ${chart} --reuse-values`);
    expect(await bash()).toEqual(before);

    await shell.run(`helm upgrade runtimes ${chart} --reset-then-reuse-values --set artifacts.storageClassName=none`);
    expect(await bash()).toHaveProperty("artifactStore");
    await untilDeleted(adminClient(), pods, oldPod.metadata);
    const work = await startLiveWork(namespace);
    await work.finish();
    expect(await shell.run(`kubectl get pvc/store-runtimes -n ${namespace}`)).toContain("Pending");
  });
});
