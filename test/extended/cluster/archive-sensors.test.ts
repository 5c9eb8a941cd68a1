/** The database and the bucket run on this machine, so an external cluster may not reach them. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "vitest";
import { secrets } from "#kube/builtin.ts";
import { turnOnArchive } from "#test/cluster/archive.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import { bashRuntime, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, apply, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { readAll, tokenWith } from "#test/cluster/users.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { bucketSecret, bucketStore, startVersitygw } from "#test/support/s3/versitygw.ts";
import { followSensorsExample, sensorsManifest } from "#test/support/sensors-example.ts";

test.runIf(ownCluster)(
  "the sensors example recovers from the archive with a Retry and a Skip",
  { timeout: 1_800_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const client = adminClient();
    const bucket = stack.use(await startVersitygw(await nodeAddress()));
    await turnOnArchive(stack);

    const { name: namespace } = stack.use(await testNamespace("sensors"));
    await client.of(secrets).create(bucketSecret(namespace));
    const artifactStore = bucketStore(bucket.endpoint);
    await readyRuntime(client, bashRuntime(namespace, { artifactStore, capacity: { resources: { runs: 8 } } }));
    await apply(await readFile(sensorsManifest, "utf8"), namespace);
    const rules = [
      readAll,
      { apiGroups: ["kruntimes.io"], resources: ["runs", "workflowruns", "workflowactions"], verbs: ["create"] },
      { apiGroups: ["uploads.kruntimes.io"], resources: ["runtimes/upload"], verbs: ["create"] },
    ];
    const krt = stack.use(await KrtUser.make(async () => ({ token: await tokenWith(namespace, "ann", rules) })));
    await followSensorsExample({
      client,
      namespace,
      report: `${krt.kubeconfig}.csv`,
      krt: (args) => krt.run(args),
      storeDirectory: join(bucket.folder, artifactStore.s3.prefix),
    });
  },
);
