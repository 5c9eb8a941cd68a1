/** One Run's mistake fails only that Run. Each program is bounded, in case nothing stops it. */
import { beforeAll, expect, inject, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { isReady } from "#controllers/pods.ts";
import { pods } from "#kube/builtin.ts";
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
import { adminClient, image, kubectl, testNamespace, until } from "#test/cluster/support.ts";

const client = adminClient();
beforeAll(() => installPlatform());

/**
 * Writes the first part at once, and then 150 MiB at 2.5 MiB each second, which is enough to get the Pod evicted. A
 * volume of 200 MiB has only 10 MiB left when the Run must be stopped, and a busy node can delay that by seconds.
 */
const fill = (file: string, firstMiB: number) =>
  `head -c ${firstMiB}M /dev/zero >${file}; for n in {1..600}; do head -c 256K /dev/zero >>${file}; sleep 0.1; done; sleep 120`;

async function statusOf(namespace: string, name: string, script: string, change?: Partial<RunSpec>) {
  return (await finished(client, await client.of(runs).create(bashRun(namespace, name, script, change)))).status;
}

async function startJob(namespace: string, name: string, first: string, second: string) {
  const steps = [{ run: first }, { run: second, if: "always()" }];
  const { metadata } = await client
    .of(workflowRuns)
    .create({ metadata: { name, namespace }, spec: { jobs: { job: { "runs-on": "bash", steps } } } });
  return async () =>
    (await until(client, workflowRuns, metadata, (run) => !!run.status?.completionTime)).status?.jobs?.job;
}

test.concurrent("a task, a job, a session and a Function survive the mistakes of their neighbours", {
  timeout: 300_000,
}, async () => {
  await using created = await testNamespace("neighbours");
  const namespace = created.name;
  const [pod] = await readyRuntime(
    client,
    bashRuntime(namespace, {
      capacity: { resources: { runs: 8 } },
      workspace: { emptyDir: { sizeLimit: "200Mi" } },
      defaultLimits: { memory: "128Mi", processes: 200 },
      confinement: "Required",
    }),
  );
  const inPod = (script: string) =>
    kubectl(["exec", "-n", namespace, pod?.metadata.name ?? "", "-c", "runtime", "--", "sh", "-c", script]);
  await using sdk = await connect({ kubeconfig: inject("kubeconfig"), namespace });
  const work = "echo kept >mine; until [ -e go ]; do date >>log; sleep 0.2; done; grep kept mine";
  const task = await client.of(runs).create(bashRun(namespace, "task", work));
  const jobEnd = await startJob(namespace, "job", work, "grep kept mine");
  await using session = await sdk.openSession({ runtime: "bash" });
  // The largest Run is not the Run that fills the volume.
  await session.exec("echo kept >mine; head -c 110M /dev/zero >data");
  const source = { inline: "echo kept >mine; handle() { cat mine; }", inlinePath: "main.sh" };
  await sdk.deployFunction("read", { runtime: "bash", source, mode: { function: { handler: "main.handle" } } });
  await expect.poll(() => inPod("find /workspace -name log | wc -l"), { timeout: 60_000 }).toMatch(/^2/);

  for (const [name, script, reason, message] of [
    ["disk", fill("big", 60), "DiskPressure", /volume workspace is nearly full \(.* of 200.0 MiB\)/],
    [
      "memory",
      "for n in {1..60}; do dd if=/dev/zero bs=10M count=1 | sleep 120 & sleep 0.1; done; wait",
      "MemoryLimitExceeded",
      /is 128.0 MiB/,
    ],
    ["processes", "for n in {1..2000}; do sleep 120 & done; wait", "ProcessLimitExceeded", /is 200/],
    ["delete", "rm -rf /workspace/*", "ExitNonZero", /Permission denied/],
  ] as const) {
    expect(await statusOf(namespace, name, script)).toMatchObject({
      reason,
      message: expect.stringMatching(message),
      assignedPodUID: pod?.metadata.uid,
    });
    expect(await session.exec("cat mine")).toMatchObject({ stdout: "kept\n" });
    expect(await sdk.callFunction("read", {})).toBe("kept\n");
  }

  await inPod("find /workspace -name log -execdir touch go ';'");
  expect((await finished(client, task)).status).toMatchObject({ phase: "Succeeded", attempt: 1, usage: {} });
  expect(await jobEnd()).toMatchObject({ phase: "Succeeded" });
  const { items } = await client.of(runs).list({ namespace, fieldSelector: "status.phase=Failed" });
  expect(items.map(({ metadata }) => metadata.name)).toEqual(["delete", "disk", "memory", "processes"]);
});

test.concurrent("a nearly full Pod keeps a user's workspace, and starts only the Runs that can free space", {
  timeout: 300_000,
}, async () => {
  await using created = await testNamespace("nearly-full");
  const namespace = created.name;
  const resources = { ...small, limits: { ...small.limits, "ephemeral-storage": "600Mi" } };
  const containers = [{ name: "runtime", image: image("kruntimes-bash"), imagePullPolicy: "IfNotPresent", resources }];
  const [pod] = await readyRuntime(client, bashRuntime(namespace, { template: { spec: podSpec({ containers }) } }));
  if (pod === undefined) throw new Error("there is no Pod");

  const succeeded = { phase: "Succeeded", assignedPodUID: pod.metadata.uid };
  const workspace = { name: "data" };
  await client.of(persistentWorkspaces).create({ metadata: { ...workspace, namespace }, spec: { runtime: "bash" } });
  // Little space is left, because the kubelet can add an old measurement of the job's file to a new measurement of
  // /var/tmp. The executor's budget is 540 MiB, so the Pod is nearly full at 486 MiB.
  const keep = "fallocate -l $((476 - $(du -sm /kruntimes | cut -f1)))M kept";
  expect(await statusOf(namespace, "keep", keep, { workspace })).toMatchObject(succeeded);

  const jobEnd = await startJob(namespace, "job", fill("big", 10), "true");
  expect((await jobEnd())?.steps).toMatchObject([{ reason: "DiskPressure" }, { phase: "Succeeded" }]);

  // This Run can start only because the job's files were removed. Its own file outlives it.
  expect((await statusOf(namespace, "tmp", fill("/var/tmp/big", 10)))?.message).toContain(
    "the Pod's ephemeral storage is nearly full",
  );
  const waiting = await client.of(runs).create(bashRun(namespace, "waiting", "test ! -e /var/tmp/big"));
  await until(client, pods, pod.metadata, (live) => !isReady(live));
  expect(await statusOf(namespace, "clean", "test -s kept && rm /var/tmp/big", { workspace })).toMatchObject(succeeded);
  expect((await finished(client, waiting)).status).toMatchObject(succeeded);
});

test.concurrent("jobs do not fail for the files that finished jobs have left", { timeout: 300_000 }, async () => {
  await using created = await testNamespace("finished-files");
  await readyRuntime(client, bashRuntime(created.name, { workspace: { emptyDir: { sizeLimit: "400Mi" } } }));
  const short = "for n in {1..12}; do head -c 5M /dev/zero >>data; sleep 0.1; done";
  // Only the last job can reach the limit. It slows down, so that a busy node can pause it within the last 20 MiB.
  const long = `${short}; for n in {1..265}; do head -c 1M /dev/zero >>data; sleep 0.1; done`;
  for (const [index, write] of [short, short, short, short, short, long].entries()) {
    const jobEnd = await startJob(created.name, `job-${index}`, write, "test -s data");
    expect(await jobEnd()).toMatchObject({ phase: "Succeeded" });
  }
});
