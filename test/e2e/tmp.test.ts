/** Jobs do not meet in /tmp, on a Runtime that has no setting for it. */
import { expect, test } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { configMaps } from "#kube/builtin.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { bashRuntime, installPlatform, podSpec, readyRuntime, small } from "#test/cluster/platform.ts";
import { adminClient, image, testNamespace, until } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";

const jobs = {
  // The second instance fails if it finds the file of the first instance.
  named: {
    "runs-on": "bash",
    strategy: { matrix: { region: ["north", "south"] } },
    steps: [
      { run: "test ! -e /tmp/orders; echo ${{ matrix.region }} > /tmp/orders" },
      { run: 'test "$(cat /tmp/orders)" = ${{ matrix.region }}' },
    ],
  },
  // These scripts hide the path, as a program in the job's source would.
  hidden: { "runs-on": "bash", steps: [{ run: "name=tmp; echo data > /$name/orders" }] },
  allowed: { "runs-on": "bash", steps: [{ run: 'name=tmp; touch "$TMPDIR/orders" /$name/volume/orders' }] },
  service: {
    "runs-on": "bash",
    services: { db: { image: "db", options: "--health-cmd true" } },
    steps: [{ run: "true" }],
  },
};

test.runIf(ownCluster && landlockAbi >= landlockAbis.files)("each job gets its own data or an error", async () => {
  await installPlatform();
  const client = adminClient();
  await using own = await testNamespace("tmp");
  const data = { "service-db": '#!/bin/sh\ntouch "$TMPDIR/database" && exec sleep infinity' };
  await client.of(configMaps).create({ metadata: { namespace: own.name, name: "programs" }, data });
  const volumeMounts = [
    { name: "data", mountPath: "/tmp/volume" },
    { name: "programs", mountPath: "/usr/local/sbin" },
  ];
  const volumes = [
    { name: "data", emptyDir: {} },
    { name: "programs", configMap: { name: "programs", defaultMode: 0o755 } },
  ];
  const container = { name: "runtime", image: image("kruntimes-bash"), resources: small, volumeMounts };
  const spec = podSpec({ containers: [container], volumes });
  await readyRuntime(client, bashRuntime(own.name, { template: { spec } }));

  const metadata = { namespace: own.name, name: "orders" };
  await client.of(workflowRuns).create({ metadata, spec: { jobs } });
  const { status } = await until(client, workflowRuns, metadata, (run) => run.status?.completionTime !== undefined);
  expect(status?.jobs).toMatchObject({
    "named.0": { phase: "Succeeded" },
    "named.1": { phase: "Succeeded" },
    allowed: { phase: "Succeeded" },
    service: { phase: "Succeeded" },
    hidden: { phase: "Failed", steps: [{ message: expect.stringContaining("/tmp/orders: Permission denied") }] },
  });
});
