/** Runs do not meet in /tmp, on a Runtime that has no setting for it. */
import { expect, inject, test } from "vitest";
import type { BatchSpec } from "#api/kinds/batch.ts";
import { batches, runs, workflowRuns } from "#api/resources.ts";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import { configMaps } from "#kube/builtin.ts";
import { landlockAbi } from "#runtime/testing/landlock.ts";
import { connect } from "#sdk/index.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  podSpec,
  readyRuntime,
  small,
} from "#test/cluster/platform.ts";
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

const hasLandlock = ownCluster && landlockAbi >= landlockAbis.files;

test.runIf(hasLandlock)("each job gets its own data or an error", async () => {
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

test.runIf(hasLandlock)("each task and each chunk gets its own data or an error", async () => {
  await installPlatform();
  const client = adminClient();
  await using own = await testNamespace("tmp-tasks");
  const namespace = own.name;
  const [pod] = await readyRuntime(client, bashRuntime(namespace));
  const statusOf = async (name: string, script: string) =>
    (await finished(client, await client.of(runs).create(bashRun(namespace, name, script)))).status;
  const batchOf = async (name: string, inline: string, fields: Partial<BatchSpec> = {}) => {
    const spec = { runtime: "bash", completions: 2, parallelism: 2, source: { inline }, ...fields };
    const { metadata } = await client.of(batches).create({ metadata: { namespace, name }, spec });
    return (await until(client, batches, metadata, ({ status }) => status?.completionTime !== undefined)).status;
  };

  const named = "test ! -e /tmp/orders && echo data > /tmp/orders";
  const hidden = "name=tmp; echo data > /$name/orders";
  for (const name of ["first", "second"]) expect(await statusOf(name, named)).toMatchObject({ phase: "Succeeded" });
  expect(await statusOf("hidden", hidden)).toMatchObject({
    phase: "Failed",
    message: expect.stringContaining("/tmp/orders: Permission denied"),
  });
  // Chromium adds 46 bytes for its socket.
  expect(await statusOf("allowed", 'touch "$TMPDIR/orders" && test ${#TMPDIR} -le 61')).toMatchObject({
    phase: "Succeeded",
    assignedPod: pod?.metadata.name,
  });

  const keepsItem = 'echo $1 > /tmp/item && test "$(cat /tmp/item)" = $1';
  expect(await batchOf("named", keepsItem)).toMatchObject({ phase: "Succeeded" });
  expect(await batchOf("hidden", hidden)).toMatchObject({ phase: "Failed", failed: 2 });
  expect(await batchOf("isolated", hidden, { isolation: "Pod" })).toMatchObject({ phase: "Succeeded" });
});

test.runIf(hasLandlock)("a session or a function can use /tmp only in an isolated Pod", async () => {
  await installPlatform();
  await using own = await testNamespace("tmp-services");
  await readyRuntime(adminClient(), bashRuntime(own.name));
  await using cluster = await connect({ kubeconfig: inject("kubeconfig"), namespace: own.name });
  const usesTmpdir = 'echo data > "$TMPDIR/report.txt"';
  const usesTmp = "echo data > /tmp/report.txt";

  await using shared = await cluster.openSession({ runtime: "bash" });
  expect(await shared.exec(`${usesTmpdir} && [[ $JAVA_TOOL_OPTIONS = *"$TMPDIR"* ]]`)).toMatchObject({ exitCode: 0 });
  expect(await shared.exec(usesTmp)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining("/tmp/report.txt: Permission denied"),
    message: expect.stringContaining("Write to $TMPDIR"),
  });
  await shared.close();
  await using isolated = await cluster.openSession({ runtime: "bash", isolation: "Pod" });
  expect(await isolated.exec(usesTmp)).toMatchObject({ exitCode: 0 });
  await isolated.close();

  const inline = `handle() { ${usesTmpdir} || return; if ${usesTmp}; then printf allowed; else printf denied; fi; }`;
  const spec = {
    runtime: "bash",
    source: { inline, inlinePath: "report.sh" },
    mode: { function: { handler: "report.handle" } },
  };
  await cluster.deployFunction("report", spec);
  expect(await cluster.callFunction("report")).toBe("denied");
  await cluster.deployFunction("report", { ...spec, isolation: "Pod" });
  expect(await cluster.callFunction("report")).toBe("allowed");
});
