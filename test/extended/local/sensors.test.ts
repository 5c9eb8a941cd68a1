import { join } from "node:path";
import { test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { nodeLayout } from "#local/node/layout.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { followSensorsExample, sensorsManifest } from "#test/support/sensors-example.ts";

test("the sensors example recovers from the archive with a Retry and a Skip", { timeout: 1_200_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const cluster = await TestCluster.start({ storage: "sqlite", pool: { sweepIntervalMs: 10_000 } });
  stack.defer(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 8 } } }));
  await cluster.apply(sensorsManifest);
  const store = nodeLayout(cluster.directory).claim(namespace, claim.metadata.name);
  await followSensorsExample({
    client: cluster.client,
    namespace,
    report: join(cluster.directory, "report.csv"),
    krt: (args) => krtInProcess(cluster.cluster.kubeconfig, args),
    storeDirectory: store,
  });
});
