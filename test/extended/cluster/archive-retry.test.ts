/**
 * Follows docs/concepts/archive.md. The database and the bucket run on this machine, so an external cluster may not
 * reach them.
 */

import { readFile } from "node:fs/promises";
import { gunzipSync } from "node:zlib";
import { expect, test } from "vitest";
import type { ArchivedFamily } from "#api/archive/api.ts";
import { labels } from "#api/labels.ts";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { turnOffArchive } from "#test/cluster/archive.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  platformValues,
  readyPods,
  readyRuntime,
} from "#test/cluster/platform.ts";
import { adminClient, apply, kubectl, nodeAddress, testNamespace, until, untilDeleted } from "#test/cluster/support.ts";
import { readAll, tokenWith } from "#test/cluster/users.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { startPostgres } from "#test/support/postgres.ts";
import { bucketSecret, bucketStore, startVersitygw } from "#test/support/s3/versitygw.ts";

const polling = { timeout: 120_000, interval: 500 };

test.runIf(ownCluster)(
  "a run that has left the cluster keeps its log and artifact, and kubectl retries only its failed job",
  async () => {
    const firstManifestOf = async (page: string) => /```yaml\n(.*?)```/s.exec(await readFile(page, "utf8"))?.[1] ?? "";
    const retry = await firstManifestOf("docs/concepts/archive.md");
    const pauseSweeps = await firstManifestOf("docs/operations/backup.md");
    await using stack = new AsyncDisposableStack();
    const postgres = stack.use(await startPostgres(await nodeAddress()));
    const bucket = stack.use(await startVersitygw(await nodeAddress()));
    const platform = { name: platformNamespace, labels: { "kruntimes.io/test": "true" } };
    await apply([{ apiVersion: "v1", kind: "Namespace", metadata: platform }]);
    const metadata = { name: "archive", namespace: platformNamespace };
    const secret = { apiVersion: "v1", kind: "Secret", metadata, stringData: { uri: postgres.url } };
    await apply([secret]);
    stack.defer(() => adminClient().of(secrets).delete(metadata));
    stack.defer(turnOffArchive);
    const { controller }: { controller?: object } = await platformValues();
    await installPlatform(
      {
        archive: { secretName: "archive", clusterRetention: "1s" },
        controller: { ...controller, artifactSweepInterval: "3s" },
      },
      { timeout: "6m" },
    );
    await kubectl(["wait", "apiservice", "v1alpha1.archive.kruntimes.io", "--for=condition=Available"]);
    const client = adminClient();
    const { name: namespace } = stack.use(await testNamespace("archive-retry"));
    const inNamespace = (...args: string[]) => kubectl([...args, "-n", namespace]);
    const agentLog = () => inNamespace("logs", "-l", labels.runtime, "-c", "runtimed", "--tail=-1");
    await client.of(secrets).create(bucketSecret(namespace));
    await readyRuntime(client, bashRuntime(namespace, { artifactStore: bucketStore(bucket.endpoint) }));

    const example = await readFile("examples/data-sharing/workflow.yaml", "utf8");
    await apply(
      `${example.replace("tar -czf", "echo packaging; tar -czf")}            test "\${{ run.attempt }}" != 1\n`,
      namespace,
    );
    const demo = { name: "demo", namespace };
    await client.of(workflowRuns).create({ metadata: demo, spec: { workflowRef: { name: "ci-data-sharing-demo" } } });
    await untilDeleted(client, workflowRuns, demo, polling.timeout);
    await expect.poll(() => inNamespace("get", "runs", "-o", "name"), polling).toBe("");
    await inNamespace("delete", "workflow", "ci-data-sharing-demo");
    await inNamespace("delete", "pods", "--all");
    await readyPods(client, namespace, "bash", 1);

    // This Run's log is newer than the workflow's data, so its removal shows that a sweep has considered all of that
    // data.
    const unreferenced = await finished(
      client,
      await client.of(runs).create(bashRun(namespace, "plain", "echo hello")),
    );
    await client.of(runs).delete(unreferenced.metadata);
    await expect.poll(agentLog, polling).toContain("removed unreferenced artifacts");

    const rules = [readAll];
    const krt = stack.use(await KrtUser.make(async () => ({ token: await tokenWith(namespace, "reader", rules) })));
    const logs = await krt.run(["logs", "workflowrun/demo", "-n", namespace]);
    expect.soft(logs.stdout, logs.stderr).toContain("artifact verified");
    const file = `${krt.kubeconfig}.tgz`;
    const download = await krt.run(["artifact", "download", "demo", "dist.tgz", "--to", file, "-n", namespace]);
    expect(download.code, download.stderr).toBe(0);
    expect(gunzipSync(await readFile(file)).toString()).toContain('print("hello")');

    const archived = async () => JSON.parse(await inNamespace("get", "archivedworkflowrun", "demo", "-o", "json"));
    const before = await archived();
    const buildRuns = async () => {
      const path = `/apis/archive.kruntimes.io/v1alpha1/namespaces/${namespace}/archivedworkflowruns/demo/record`;
      const record: ArchivedFamily = JSON.parse(await kubectl(["get", "--raw", path]));
      return record.runs.filter(({ metadata }) => metadata.labels?.[labels.job] === "build");
    };

    const firstBuild = await buildRuns();
    expect(firstBuild).toHaveLength(before.status.jobs.build.steps.length);
    expect(before.status.jobs).toMatchObject({ build: { phase: "Succeeded" }, deploy: { phase: "Failed" } });
    await postgres.kill();
    async function retryAs(user: string, resources: string[]): Promise<void> {
      await tokenWith(namespace, user, [{ apiGroups: ["kruntimes.io"], resources, verbs: ["create"] }]);
      const input = retry.replace("ARCHIVED_UID", before.metadata.uid);
      await kubectl(["create", `--as=${user}`, "-n", namespace, "-f", "-"], { input });
    }

    // Without the archive, admission cannot check whether the Retry would switch off a gate.
    await expect(retryAs("ann", ["workflowactions"])).rejects.toThrow("the archive is unavailable; try again later");
    await retryAs("bob", ["workflowactions", "workflowruns"]);
    const action = { name: "retry-demo", namespace };
    await until(client, workflowActions, action, ({ status }) => status?.reason === "ArchiveUnavailable");
    await expect.poll(agentLog, polling).toContain("could not sweep artifacts");
    await postgres.start();

    const { status } = await until(client, workflowActions, action, (each) => each.status?.phase !== "Pending");
    expect(status).toMatchObject({ phase: "Succeeded", resultingWorkflow: { name: "demo" } });
    await untilDeleted(client, workflowRuns, demo, polling.timeout);
    const after = await archived();
    expect(after).toMatchObject({
      metadata: status?.resultingWorkflow,
      status: { phase: "Succeeded", jobs: { deploy: { attempt: 2 } } },
    });
    expect(after.status.jobs.build).toEqual(before.status.jobs.build);
    expect(await buildRuns()).toEqual(firstBuild);
    const allLogs = await krt.run(["logs", "workflowrun/demo", "-n", namespace]);
    expect.soft(allLogs.stdout.match(/packaging/g), allLogs.stdout + allLogs.stderr).toHaveLength(1);

    stack.defer(async () => void (await kubectl(["delete", "-f", "-"], { input: pauseSweeps })));
    await apply(pauseSweeps);
    await expect.poll(agentLog, polling).toContain("artifact sweeps are paused");
  },
  900_000,
);
