/** An operator's mistakes with the archive, with the chart's roles and a real agent. */
import { expect, inject, test } from "vitest";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { turnOffArchive } from "#test/cluster/archive.ts";
import {
  bashRuntime,
  installPlatform,
  platformNamespace,
  platformValues,
  readyRuntime,
} from "#test/cluster/platform.ts";
import { adminClient, apply, kubectl, nodeAddress, testNamespace, untilDeleted } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { startPostgres } from "#test/support/postgres.ts";
import { bucketSecret, bucketStore, startVersitygw } from "#test/support/s3/versitygw.ts";

const polling = { timeout: 180_000, interval: 2000 };

test.runIf(ownCluster)(
  "neither a lost Helm value nor an empty database deletes an archived artifact, until an operator accepts the database",
  async () => {
    await using stack = new AsyncDisposableStack();
    const client = adminClient();
    const postgres = stack.use(await startPostgres(await nodeAddress()));
    await postgres.query("create database empty");
    const bucket = stack.use(await startVersitygw(await nodeAddress()));
    const metadata = { name: "archive-identity", namespace: platformNamespace };
    const stringData = { uri: postgres.url, empty: `${postgres.url}?dbname=empty` };
    const platform = { name: platformNamespace, labels: { "kruntimes.io/test": "true" } };
    const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData };
    await apply([{ apiVersion: "v1", kind: "Namespace", metadata: platform }, secret]);
    stack.defer(() => client.of(secrets).delete(metadata));
    stack.defer(turnOffArchive);
    const { controller }: { controller?: object } = await platformValues();
    const install = (archive: object) =>
      installPlatform({ archive, controller: { ...controller, artifactSweepInterval: "3s" } }, { timeout: "6m" });
    await install({ secretName: metadata.name, clusterRetention: "1s" });

    const { name: namespace } = stack.use(await testNamespace("archive-identity"));
    await client.of(secrets).create(bucketSecret(namespace));
    await readyRuntime(client, bashRuntime(namespace, { artifactStore: bucketStore(bucket.endpoint) }));
    const steps = [{ name: "s", run: 'echo 1 > "$KRUNTIME_ARTIFACTS_DIR/app"' }];
    const run = { name: "release", namespace };
    await client.of(workflowRuns).create({ metadata: run, spec: { jobs: { build: { "runs-on": "bash", steps } } } });
    await untilDeleted(client, workflowRuns, run, polling.timeout);
    await expect.poll(() => kubectl(["explain", "archivedworkflowruns.status"]), polling).toContain("restoredFrom");

    const doctor = async () => (await krtInProcess(inject("kubeconfig"), ["doctor", "-n", namespace])).out;
    const agentLog = () => kubectl(["logs", "-l", labels.runtime, "-c", "runtimed", "--tail=-1", "-n", namespace]);
    const failedSweeps = async () => (await agentLog()).split("could not sweep artifacts").length;
    for (const [archive, cause] of [
      [{}, /BROKEN +archive.*archive.secretName is not set/],
      [{ secretName: metadata.name, secretKey: "empty" }, /BROKEN +archive.*but this cluster uses archive/],
    ] as const) {
      await install(archive);
      await expect.poll(doctor, polling).toMatch(cause);
      const before = await failedSweeps();
      await expect.poll(failedSweeps, polling).toBeGreaterThan(before);
      expect(await agentLog()).not.toContain("removed unreferenced artifacts");
    }

    const accept = /kubectl (annotate .*accept=\w+)/.exec(await doctor())?.[1]?.split(" ") ?? expect.unreachable();
    await kubectl(["create", "rolebinding", "ann", "--clusterrole=admin", "--user=ann", "-n", namespace]);
    await expect(kubectl([...accept, "--as=ann"])).rejects.toThrow("Forbidden");
    await kubectl(accept);
    await expect.poll(agentLog, polling).toContain("removed unreferenced artifacts");
    expect(await doctor()).toMatch(/ok +archive/);
  },
  1_200_000,
);
