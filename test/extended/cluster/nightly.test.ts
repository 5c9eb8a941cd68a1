/** Leaves an installation with a retention and a small included store unattended. */
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, inject, test } from "vitest";
import { labels } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  platformValues,
  readyRuntime,
} from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, apply, helm, kubectl, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { claimOf, ownCluster, volumeFor } from "#test/cluster/volumes.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { followNightlyPage } from "#test/support/nightly-page.ts";
import { PageShell } from "#test/support/task-page.ts";
import { propertiesOf } from "#util/json.ts";

const polling = { timeout: 180_000, interval: 3000 };

async function controllerMetrics(): Promise<string> {
  const selection = { namespace: platformNamespace, labelSelector: `${labels.component}=controller` };
  const { items } = await adminClient().of(pods).list(selection);
  const responses = items.map(async ({ status }) => (await fetch(`http://${status?.podIP}:8080/metrics`)).text());
  return (await Promise.all(responses)).join("");
}

// The tests use a server and a file system on this machine.
describe.runIf(ownCluster).concurrent("an unattended installation", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    const { controller } = propertiesOf(await platformValues());
    await installPlatform({
      retention: { maxAge: "30s" },
      controller: { ...propertiesOf(controller), artifactSweepInterval: "10s" },
    });
  });
  afterAll(() => installPlatform());

  test("task page nightly-job", async ({ expect }) => {
    await using own = await testNamespace("nightly");
    const client = adminClient();
    await readyRuntime(client, bashRuntime(own.name));
    await using shell = await PageShell.open(
      { kubectl: join(inject("programs"), "kubectl") },
      { KUBECONFIG: inject("kubeconfig") },
    );
    await shell.run(`
      kubectl config view --raw --flatten > kubeconfig
      export KUBECONFIG=$PWD/kubeconfig
      kubectl config set-context --current --namespace=${own.name}
    `);
    await followNightlyPage(shell, await nodeAddress(), {
      "export KUBECONFIG=$(krt local up --detach --runtimes bash)": "true",
    });
    const failing = `kruntimes_workflow_failing{workflow_namespace="${own.name}",workflow="sales"}`;
    await expect.poll(controllerMetrics, polling).toContain(`${failing} 1`);

    // Backdating the entry makes the controller catch up on last night.
    const patch = (path: string, value: unknown) =>
      `--type=json --patch='${JSON.stringify([{ op: "replace", path, value }])}'`;
    await shell.run(`
      kubectl patch kwf sales ${patch("/spec/on/schedule/0/suspend", false)}
      kubectl wait kwf/sales --for=jsonpath='{.status.nextScheduleTime}' --timeout=60s
      kubectl patch kwf sales --subresource=status ${patch("/status/schedules/0/since", "2025-07-01T00:00:00Z")}
    `);
    await expect.poll(controllerMetrics, polling).toContain(`${failing} 0`);
    const [run] = (await client.of(workflowRuns).list({ namespace: own.name, labelSelector: labels.schedule })).items;
    const date = new Date(run?.spec.scheduledTime ?? "").toLocaleDateString("sv", { timeZone: "Europe/Berlin" });
    expect(await shell.run(`krt logs --follow workflowrun/${run?.metadata.name}`)).toContain(
      `Processed the sales of ${date}`,
    );
    await expect.poll(() => shell.run("kubectl events --for kwf/sales"), polling).toContain("MissedSchedule");
  });

  test("krt doctor warns of a full store, which recovers after the retention has deleted its runs", async ({
    expect,
  }) => {
    await using own = await testNamespace("full-store");
    const namespace = own.name;
    await using volume = await volumeFor(namespace, "store", { size: "16m" });
    await apply([claimOf(namespace, "store", volume)]);
    const [repository, tag] = script("install-cluster.sh", "store-image").split(":");
    const input = JSON.stringify({
      artifacts: { included: { existingClaim: "store", image: { repository, tag } } },
    });
    const args = "template test charts/kruntimes-runtimes --kube-version=1.34.0 --values=- -s templates/store.yaml";
    await apply(await helm([...args.split(" "), "-n", namespace], { input }), namespace);
    await kubectl(["rollout", "status", "-n", namespace, "deployment/store-test"]);
    const client = adminClient();
    const s3 = { bucket: "artifacts", endpoint: "http://store-test:7070", credentialsSecretName: "store-test" };
    await readyRuntime(client, bashRuntime(namespace, { artifactStore: { driver: "S3", s3 } }));
    async function store(name: string) {
      const run = bashRun(namespace, name, 'head -c 4500000 /dev/urandom > "$KRUNTIME_ARTIFACTS_DIR/data"', {
        ttlSecondsAfterFinished: 3600,
      });
      return (await finished(client, await client.of(runs).create(run))).status;
    }

    const doctor = async () => (await krtInProcess(inject("kubeconfig"), ["doctor", "-n", namespace])).out;
    expect(await doctor()).toMatch(/^ok +included store/m);

    const names = ["a", "b", "c"];
    for (const name of names) expect(await store(name)).toMatchObject({ phase: "Succeeded" });
    expect(await store("rejected")).toMatchObject({ phase: "Failed", message: expect.stringContaining("is full") });
    await expect.poll(doctor, polling).toMatch(/^warning +included store: .* uses 8\d% of/m);

    for (const name of names)
      await client.of(runs).patch({ namespace, name }, { spec: { ttlSecondsAfterFinished: null } });
    const freeBytes = () => statfs(volume.path ?? "").then(({ bavail, bsize }) => bavail * bsize);
    await expect.poll(freeBytes, polling).toBeGreaterThan(15_000_000);
    expect(await store("recovered")).toMatchObject({ phase: "Succeeded" });
  });
});
