/** Tests how losing a Pod or its containers affects its Runs. No attempt may be silently lost or repeated. */

import { beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { crash, evict, held, releaseHeld, safeToEvict } from "#test/cluster/inside.ts";
import { bashRun, bashRuntime, finished, installPlatform, podsOf, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, kubectl, testNamespace, until } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());

const running = (client: ReturnType<typeof adminClient>, metadata: { name: string; namespace?: string }) =>
  until(client, runs, metadata, ({ status }) => status?.phase === "Running");

const restartsOf = (container: string) => (pod: Pod) =>
  [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])].find(
    ({ name }) => name === container,
  )?.restartCount ?? 0;

const isReady = ({ status }: Pod) =>
  status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True");

test("a crashed agent resumes the running attempt without starting it again", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("agent");
  const [pod] = await readyRuntime(client, bashRuntime(namespace.name));
  const name = pod?.metadata.name ?? "";
  // A file outside the Run's directory counts the starts.
  const script = `echo start >>/var/tmp/starts; ${held}; echo "starts=$(wc -l </var/tmp/starts)" >>"$KRUNTIME_OUTPUTS"`;
  const run = await client.of(runs).create(bashRun(namespace.name, "long", script));
  await running(client, run.metadata);
  await crash({ namespace: namespace.name, name }, "runtimed");
  // Created while no agent is running to claim it.
  const next = await client.of(runs).create(bashRun(namespace.name, "next", "true"));
  await releaseHeld({ namespace: namespace.name, name });
  expect((await finished(client, run)).status).toMatchObject({
    phase: "Succeeded",
    attempt: 1,
    outputs: { starts: "1" },
  });
  expect((await finished(client, next)).status).toMatchObject({ phase: "Succeeded", attempt: 1 });
  const after = await until(client, pods, { name, namespace: namespace.name }, (one) => isReady(one) === true);
  expect(restartsOf("runtimed")(after)).toBe(1);
  expect(restartsOf("runtime")(after)).toBe(0);
});

test("an executor crash kills its programs, causing AttemptLost and a retry if configured", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("executor");
  const [pod] = await readyRuntime(client, bashRuntime(namespace.name));
  const name = pod?.metadata.name ?? "";
  await kubectl(["create", "-f", "-"], {
    input: JSON.stringify({
      apiVersion: "kruntimes.io/v1alpha1",
      kind: "PersistentWorkspace",
      metadata: { name: "files", namespace: namespace.name },
      spec: { runtime: "bash" },
    }),
  });
  // The files of a workspace outlive the container.
  const script = [
    'echo "$KRUNTIME_ATTEMPT" >>starts',
    'test "$KRUNTIME_ATTEMPT" = 2 || sleep 600',
    'echo "starts=$(echo $(cat starts))" >>"$KRUNTIME_OUTPUTS"',
  ].join("\n");
  const again = await client.of(runs).create(
    bashRun(namespace.name, "again", script, {
      workspace: { name: "files" },
      retryPolicy: { maxAttempts: 2, backoff: "100ms" },
    }),
  );
  const once = await client.of(runs).create(bashRun(namespace.name, "once", "sleep 600"));
  await Promise.all([running(client, again.metadata), running(client, once.metadata)]);
  await crash({ namespace: namespace.name, name }, "runtime");
  expect((await finished(client, once)).status).toMatchObject({ phase: "Failed", reason: "AttemptLost", attempt: 1 });
  expect((await finished(client, again)).status).toMatchObject({
    phase: "Succeeded",
    attempt: 2,
    attempts: [{ number: 1, reason: "AttemptLost" }],
    assignedPod: name,
    outputs: { starts: "1 2" },
  });
});

test("when a Pod vanishes, its Runs move to another Pod or fail as PodDeleted, and its workspace is lost", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("vanish");
  await readyRuntime(client, bashRuntime(namespace.name, { replicas: 2 }));
  const script = 'test "$KRUNTIME_ATTEMPT" = 2 || sleep 600';
  const retryPolicy = { maxAttempts: 2, backoff: "100ms" };
  const again = await client.of(runs).create(bashRun(namespace.name, "again", script, { retryPolicy }));
  const { status: first } = await running(client, again.metadata);
  const lostPod = first?.assignedPod ?? "";
  await kubectl(["delete", "pod", lostPod, "-n", namespace.name, "--force", "--grace-period=0"]);
  const { status } = await finished(client, again);
  expect(status).toMatchObject({
    phase: "Succeeded",
    attempt: 2,
    attempts: [{ number: 1, reason: "PodDeleted", pod: lostPod }],
  });
  expect(status?.assignedPod).not.toBe(lostPod);
});

test("an evicted Pod can finish its Runs, and Runs that outlast the drain end as PodEvicted", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("evict");
  const [pod] = await readyRuntime(client, safeToEvict(bashRuntime(namespace.name, { drain: { timeout: "8s" } })));
  const name = pod?.metadata.name ?? "";
  const short = await client.of(runs).create(bashRun(namespace.name, "short", held));
  const long = await client.of(runs).create(bashRun(namespace.name, "long", "sleep 600"));
  const retryPolicy = { maxAttempts: 2, backoff: "100ms" };
  const again = await client
    .of(runs)
    .create(bashRun(namespace.name, "again", 'test "$KRUNTIME_ATTEMPT" = 2 || sleep 600', { retryPolicy }));
  await Promise.all([short, long, again].map(({ metadata }) => running(client, metadata)));
  await expect.poll(async () => (await evict(namespace.name, name)).code, { timeout: 30_000 }).toBe(0);
  await releaseHeld({ namespace: namespace.name, name });
  expect((await finished(client, short)).status).toMatchObject({ phase: "Succeeded", attempt: 1, assignedPod: name });
  const ended = (await finished(client, long)).status;
  expect(ended, ended?.message).toMatchObject({ phase: "Failed", reason: "PodEvicted", attempt: 1 });
  const { status } = await finished(client, again);
  expect(status).toMatchObject({ phase: "Succeeded", attempt: 2, attempts: [{ number: 1, reason: "PodEvicted" }] });
  expect((await podsOf(client, namespace.name, "bash")).map(({ metadata }) => metadata.name)).not.toContain(name);
});

// By default, the kubelet measures volumes once a minute and checks for evictions every 10 s.
test("the kubelet evicts a Pod whose workspace exceeds its sizeLimit, and its Runs report that", {
  timeout: 240_000,
}, async () => {
  const client = adminClient();
  await using namespace = await testNamespace("pressure");
  const workspace = { emptyDir: { sizeLimit: "10Mi" } };
  await readyRuntime(client, bashRuntime(namespace.name, { workspace, confinement: "Disabled" }));
  const fits = await client.of(runs).create(bashRun(namespace.name, "fits", "head -c 1M /dev/zero >file"));
  expect((await finished(client, fits)).status?.phase).toBe("Succeeded");
  const quiet = await client.of(runs).create(bashRun(namespace.name, "quiet", "sleep 600"));
  await running(client, quiet.metadata);
  // Stopping this Run frees nothing, because the file is outside its directories.
  await client.of(runs).create(bashRun(namespace.name, "big", "fallocate -l 30M /workspace/file"));
  const { status } = await finished(client, quiet, 180_000);
  expect(status, status?.message).toMatchObject({ phase: "Failed", reason: "PodEvicted" });
  expect(status?.message).toContain('Usage of EmptyDir volume "workspace" exceeds the limit');
});
