/** Tests a workspace's lifecycle on a real cluster: binding, deletion, and the loss of its Pod. */

import { beforeAll, expect, test } from "vitest";
import type { PersistentWorkspace, PersistentWorkspaceSpec } from "#api/kinds/persistent-workspace.ts";
import { workspaceFinalizer } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { crash, crashWhileRemoving, held, inPod, releaseHeld, signalAgent } from "#test/cluster/inside.ts";
import { bashRun, bashRuntime, finished, installPlatform, readyPods, readyRuntime } from "#test/cluster/platform.ts";
import {
  adminClient,
  apply,
  attempt,
  image,
  kubectl,
  testNamespace,
  until,
  untilDeleted,
} from "#test/cluster/support.ts";
import { fnv1a32 } from "#util/hash.ts";
import { parseTime } from "#util/time.ts";

beforeAll(() => installPlatform());

const client = adminClient();

/** Workspaces and Runs of one namespace. */
function inNamespace(namespace: string) {
  const ref = (name: string) => ({ name, namespace });
  const of = client.of(persistentWorkspaces);
  return {
    ref,
    create: (name: string, spec: Partial<PersistentWorkspaceSpec> = {}) =>
      of.create({ metadata: ref(name), spec: { runtime: "bash", ...spec } }),
    get: (name: string) => of.get(ref(name)),
    delete: (name: string) => of.delete(ref(name)),
    until: (name: string, holds: (one: PersistentWorkspace) => boolean, ms?: number) =>
      until(client, persistentWorkspaces, ref(name), holds, ms),
    bound: (name: string) => until(client, persistentWorkspaces, ref(name), ({ status }) => status?.phase === "Bound"),
    gone: (name: string) => untilDeleted(client, persistentWorkspaces, ref(name)),
    run: (name: string, workspace: string, script: string) =>
      client.of(runs).create(bashRun(namespace, name, script, { workspace: { name: workspace } })),
    /** Runs a script in a workspace, and expects it to succeed. */
    async does(name: string, workspace: string, script: string) {
      const { status } = await finished(client, await this.run(name, workspace, script));
      expect(status?.phase, `${name}: ${status?.message}`).toBe("Succeeded");
      return status;
    },
    waits: (name: string, reason: string) =>
      until(client, runs, ref(name), ({ status }) => status?.phase === "Pending" && status.reason === reason),
    pod: (name: string) => ({ namespace, name }),
  };
}

const isDeleted = ({ metadata }: { metadata: { deletionTimestamp?: string | undefined } }) =>
  metadata.deletionTimestamp !== undefined;
const podReady = ({ status }: PersistentWorkspace) => findCondition(status?.conditions, "PodReady")?.status;
const directory = (name: string) => `/workspace/persistent/${name}`;

test.concurrent("a workspace waits for a Pod, and is permanently bound to a ready Pod by the hash of its UID", async () => {
  await using namespace = await namespaceWithStore("bound");
  const fixture = inNamespace(namespace.name);
  await fixture.create("early");
  await fixture.until("early", ({ status }) => status?.phase === "Pending" && status.reason === "RuntimeNotFound");
  const ready = await readyRuntime(client, await defaultRuntime(namespace.name, { replicas: 3 }));
  const sorted = [...ready].sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1));
  const names = ["a", "b", "c", "d", "e", "f"];
  for (const name of names) await fixture.create(name);
  for (const name of names) {
    const { metadata, status } = await fixture.bound(name);
    const pick = sorted[fnv1a32(metadata.uid) % sorted.length];
    expect(status).toMatchObject({
      runtime: "bash",
      boundPod: pick?.metadata.name,
      boundPodUID: pick?.metadata.uid,
      path: directory(name),
    });
    expect(metadata.finalizers).toEqual([workspaceFinalizer]);
  }

  // Binding does not create the directory. The first Run does.
  const { status } = await fixture.bound("early");
  await inPod(fixture.pod(status?.boundPod ?? ""), "test ! -e /workspace/persistent");
  await fixture.does("first", "early", `test "$PWD" = ${directory("early")}`);
  const other = JSON.stringify({ status: { boundPodUID: "00000000-0000-4000-8000-000000000000" } });
  const patch = ["patch", "persistentworkspace", "early", "-n", namespace.name, "--subresource=status", "--type=merge"];
  expect((await attempt("kubectl", [...patch, `-p=${other}`])).stderr).toContain("boundPodUID cannot be changed");
});

test.concurrent("a TTL counts from the last use or the binding, and Retain or no TTL keeps files until deletion", async () => {
  await using namespace = await namespaceWithStore("ttl");
  const fixture = inNamespace(namespace.name);
  const [pod] = await readyRuntime(client, await defaultRuntime(namespace.name));
  const on = fixture.pod(pod?.metadata.name ?? "");
  await fixture.create("unused", { ttlSecondsAfterUnused: 2 });
  await fixture.create("kept", { ttlSecondsAfterUnused: 0, cleanupPolicy: "Retain" });
  await fixture.create("endless");
  for (const name of ["kept", "endless"]) await fixture.does(`of-${name}`, name, "echo data >file");
  // The use lasts longer than the TTL, and does not count as unused time.
  await fixture.create("used", { ttlSecondsAfterUnused: 4 });
  const ended = await fixture.does("long", "used", "echo data >file; sleep 5");
  const released = await fixture.until("used", ({ status }) => status?.phase === "Released");
  expect(released.status).toMatchObject({ reason: "TTLExpired", activeRuns: 0, lastUsedTime: ended?.completionTime });
  const deleted = await fixture.until("used", isDeleted).catch(() => undefined);
  if (deleted !== undefined) {
    // A deletionTimestamp has whole seconds.
    const unusedMs = (parseTime(deleted.metadata.deletionTimestamp) ?? 0) - (parseTime(ended?.completionTime) ?? 0);
    expect(unusedMs).toBeGreaterThan(3000);
  }

  await fixture.gone("used");
  await fixture.gone("unused");
  await inPod(on, `test ! -e ${directory("used")}; cat ${directory("kept")}/file ${directory("endless")}/file`);
  for (const name of ["kept", "endless"]) {
    const left = await fixture.get(name);
    expect([name, left.status?.phase, isDeleted(left)]).toEqual([name, "Bound", false]);
    await fixture.delete(name);
    await fixture.gone(name);
    await inPod(on, `test ! -e ${directory(name)}`);
  }
});

test.concurrent("a workspace in use is deleted after its Runs finish with their files, and no new Run starts", async () => {
  await using namespace = await namespaceWithStore("used");
  const fixture = inNamespace(namespace.name);
  const [pod] = await readyRuntime(client, await defaultRuntime(namespace.name));
  const on = fixture.pod(pod?.metadata.name ?? "");
  await fixture.create("ws");
  await fixture.create("beside");
  await fixture.does("neighbour", "beside", "echo mine >file");
  const works = await fixture.run(
    "works",
    "ws",
    "echo data >file; touch begun; until test -e go; do sleep 0.1; done; cat file",
  );
  await until(client, runs, works.metadata, ({ status }) => status?.phase === "Running");
  await inPod(on, `until test -e ${directory("ws")}/begun; do sleep 0.1; done`);
  await fixture.delete("ws");
  await fixture.until("ws", ({ status }) => status?.phase === "Released" && status.reason === "DeletionRequested");
  await fixture.run("late", "ws", "test ! -e file");
  await fixture.waits("late", "WorkspaceReleased");
  // An unused workspace that is deleted later disappears, while this one is held by its Run.
  await fixture.create("unused");
  await fixture.bound("unused");
  await fixture.delete("unused");
  await fixture.gone("unused");
  expect((await fixture.get("ws")).metadata.finalizers).toEqual([workspaceFinalizer]);
  await inPod(on, `touch ${directory("ws")}/go`);
  const { status } = await finished(client, works);
  expect(status?.phase, status?.message).toBe("Succeeded");
  await fixture.gone("ws");
  await inPod(on, `test ! -e ${directory("ws")}; test "$(cat ${directory("beside")}/file)" = mine`);
  // A new workspace with the same name is a different workspace, and the waiting Run runs there.
  await fixture.create("ws");
  const late = await until(client, runs, fixture.ref("late"), ({ status }) => status?.completionTime !== undefined);
  expect(late.status?.phase, late.status?.message).toBe("Succeeded");
});

let createdCount = 0;

/** One workspace with a file on each of the two Pods. */
async function onEach(fixture: ReturnType<typeof inNamespace>, ready: readonly Pod[]): Promise<readonly string[]> {
  const found = new Map<string, string>();
  while (found.size < ready.length) {
    const n = createdCount++;
    await fixture.create(`w-${n}`);
    const { status } = await fixture.bound(`w-${n}`);
    if (found.has(status?.boundPod ?? "")) continue;

    found.set(status?.boundPod ?? "", `w-${n}`);
    await fixture.does(`fill-${n}`, `w-${n}`, "echo data >file");
  }

  return ready.map(({ metadata }) => found.get(metadata.name) ?? "");
}

test.concurrent("while its Pod is unresponsive, a workspace stays bound and its deletion waits until the Pod responds or is deleted", async () => {
  await using namespace = await testNamespace("unready");
  const fixture = inNamespace(namespace.name);
  // A fixed pool keeps exactly these two Pods.
  const ready = await readyRuntime(client, bashRuntime(namespace.name, { replicas: 2 }));
  const [silent, answering] = ready.map(({ metadata }) => fixture.pod(metadata.name));
  const [own = "", other = ""] = await onEach(fixture, ready);
  if (silent === undefined || answering === undefined) throw new Error("there are not two Pods");

  await fixture.create("second");
  await fixture.bound("second");

  await signalAgent(silent, "SIGSTOP");
  const unready = await fixture.until(own, (one) => podReady(one) === "False");
  expect(unready.status).toMatchObject({ phase: "Bound", boundPod: silent.name });
  await fixture.run("waits", own, "true");
  await fixture.waits("waits", "WorkspacePodNotReady");
  await fixture.delete(own);
  await fixture.until(own, ({ status }) => status?.phase === "Released");
  await fixture.delete(other);
  await fixture.gone(other);
  expect((await fixture.get(own)).metadata.finalizers).toEqual([workspaceFinalizer]);
  expect(await inPod(silent, `cat ${directory(own)}/file`)).toBe("data\n");
  await signalAgent(silent, "SIGCONT");
  await fixture.gone(own);
  await inPod(silent, `test ! -e ${directory(own)}`);
  expect((await client.of(pods).get(silent)).metadata.uid).toBe(ready[0]?.metadata.uid);

  // Repeat, but this time the Pod never recovers.
  const [last = ""] = await onEach(fixture, await readyPods(client, namespace.name, "bash", 2));
  await signalAgent(silent, "SIGSTOP");
  await fixture.delete(last);
  await fixture.until(last, ({ status }) => status?.phase === "Released");
  await kubectl(["delete", "pod", silent.name, "-n", namespace.name, "--force", "--grace-period=0"]);
  await fixture.gone(last);
});

interface Loss {
  readonly change?: Parameters<typeof bashRuntime>[1];
  /** The script of its Run. */
  readonly script: string;
  readonly lose: (namespace: string, pod: Pod) => Promise<unknown>;
  readonly reason: RegExp;
  /** How its Run ends. */
  readonly run: string;
}

const forced = (namespace: string, { metadata }: Pod) =>
  kubectl(["delete", "pod", metadata.name, "-n", namespace, "--force", "--grace-period=0"]);

const losses: Record<string, Loss> = {
  "is deleted": { script: "sleep 600", lose: forced, reason: /^BoundPod(Deleted|Deleting)$/, run: "Failed" },
  "is on its way out, while its Runs still finish": {
    script: `${held}; cat file`,
    lose: (namespace, { metadata }) => kubectl(["delete", "pod", metadata.name, "-n", namespace, "--wait=false"]),
    reason: /^BoundPodDeleting$/,
    run: "Succeeded",
  },
  "is replaced by another one of its name": {
    script: "sleep 600",
    async lose(namespace, pod) {
      await forced(namespace, pod);
      const { name, labels } = pod.metadata;
      const container = { name: "runtime", image: image("kruntimes-bash"), imagePullPolicy: "IfNotPresent" };
      const spec = { containers: [{ ...container, command: ["sleep", "600"] }], nodeSelector: { nowhere: "true" } };
      await apply([
        { apiVersion: "v1", kind: "Pod", metadata: { name, namespace, labels }, spec: secured(spec) } as never,
      ]);
    },
    reason: /^BoundPod(Deleted|Deleting|Replaced)$/,
    run: "Failed",
  },
  "is evicted by the kubelet": {
    // The file is outside the Run's directories, so that only the kubelet notices it.
    change: { workspace: { emptyDir: { sizeLimit: "10Mi" } }, confinement: "Disabled" },
    script: "fallocate -l 30M /workspace/big; sleep 600",
    lose: async () => {},
    reason: /^BoundPod(Failed|Deleting|Deleted)$/,
    run: "Failed",
  },
};

/** Adds the settings that a `restricted` namespace requires. */
const secured = <T extends { containers: object[] }>(spec: T) => ({
  ...spec,
  securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: "RuntimeDefault" } },
  containers: spec.containers.map((container) => ({
    ...container,
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
  })),
});

test.concurrent.each(Object.entries(losses))(
  "a workspace whose Pod %s is lost, and never bound again",
  async (_, loss) => {
    await using namespace = await testNamespace("lost");
    const fixture = inNamespace(namespace.name);
    // Without a store, the workspace is not saved.
    const [pod] = await readyRuntime(client, bashRuntime(namespace.name, loss.change));
    if (pod === undefined) throw new Error("there is no Pod");

    await fixture.create("ws");
    const { status: bound } = await fixture.bound("ws");
    await fixture.does("fill", "ws", "echo data >file");
    const run = await fixture.run("works", "ws", loss.script);
    await until(client, runs, run.metadata, ({ status }) => status?.phase === "Running");
    await loss.lose(namespace.name, pod);
    const lost = await fixture.until("ws", ({ status }) => status?.phase === "Lost");
    expect(lost.status?.reason).toMatch(loss.reason);
    if (loss.script.includes(held)) await releaseHeld({ namespace: namespace.name, name: pod.metadata.name });

    const ended = await finished(client, run);
    expect(ended.status?.phase, ended.status?.message).toBe(loss.run);

    // A new Pod accepts new workspaces. The lost workspace stays lost, its Runs wait, and nothing blocks its deletion.
    await until(client, runtimes, fixture.ref("bash"), ({ status }) => status?.readyReplicas === 1);
    await fixture.create("next");
    const next = await fixture.bound("next");
    expect(next.status?.boundPodUID).not.toBe(bound?.boundPodUID);
    await fixture.run("waits", "ws", "true");
    await fixture.waits("waits", "WorkspaceLost");
    expect((await fixture.get("ws")).status).toMatchObject({
      phase: "Lost",
      boundPod: bound?.boundPod,
      boundPodUID: bound?.boundPodUID,
    });
    await fixture.delete("ws");
    await fixture.gone("ws");
  },
);

test.concurrent("in-memory files survive container restarts, and are reported as lost after a node restart", async () => {
  await using namespace = await namespaceWithStore("memory");
  const fixture = inNamespace(namespace.name);
  const workspace = { emptyDir: { medium: "Memory", sizeLimit: "32Mi" } };
  const [pod] = await readyRuntime(client, await defaultRuntime(namespace.name, { workspace }));
  const on = fixture.pod(pod?.metadata.name ?? "");
  await fixture.create("ws");
  await fixture.does("writer", "ws", "echo data >file");
  const restarted = (container: string) => (pod: Pod) =>
    [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])].some(
      ({ name, restartCount, ready }) => name === container && restartCount === 1 && ready === true,
    );
  for (const container of ["runtime", "runtimed"] as const) {
    await crash(on, container);
    await until(client, pods, on, restarted(container));
  }

  await fixture.does("reader", "ws", 'test "$(cat file)" = data');
  // After a node restart, the same Pod has an empty in-memory volume.
  await inPod(on, "rm -rf /workspace/persistent");
  await crash(on, "runtimed");
  const { status } = await finished(client, await fixture.run("next", "ws", "true"));
  expect(status, status?.message).toMatchObject({ phase: "Failed", reason: "WorkspaceLost" });
});

test.concurrent("an agent that crashes while removing a workspace finishes after its restart, and removes nothing else", async () => {
  await using namespace = await namespaceWithStore("removal");
  const fixture = inNamespace(namespace.name);
  const [pod] = await readyRuntime(client, await defaultRuntime(namespace.name));
  const on = fixture.pod(pod?.metadata.name ?? "");
  await fixture.create("doomed");
  await fixture.create("beside");
  await fixture.does("neighbour", "beside", "mkdir -p a/b; echo mine >a/b/file; chmod 500 a/b");
  const fill = [
    "mkdir many deep; cd many; seq 20000 | xargs touch; cd ../deep",
    "for n in $(seq 200); do mkdir d; cd d; done; cd /workspace/persistent/doomed",
    "ln -s ../beside beside; ln -s /etc etc; mkdir -p locked/in; echo x >locked/in/file; chmod 0 locked/in; chmod 500 locked",
  ].join("\n");
  await fixture.does("fill", "doomed", fill);
  const all = (await inPod(on, "find /workspace -path '*/doomed' -prune -o -printf '%p %y %m %s\\n' | sort")).trim();
  // Otherwise, the removal may finish before the test observes it.
  await signalAgent(on, "SIGSTOP");
  await fixture.delete("doomed");
  const left = await crashWhileRemoving(on, `${directory("doomed")}/many`);
  expect(left).toBeGreaterThan(0);
  expect(left).toBeLessThan(20_000);
  await fixture.gone("doomed");
  await inPod(on, `test ! -e ${directory("doomed")}; test "$(cat ${directory("beside")}/a/b/file)" = mine`);
  const after = (await inPod(on, "find /workspace -path '*/doomed' -prune -o -printf '%p %y %m %s\\n' | sort")).trim();
  expect(after.replace(/^(\S+ d \S+) \d+$/gm, "$1")).toBe(all.replace(/^(\S+ d \S+) \d+$/gm, "$1"));
  const { status } = await client.of(pods).get(on);
  expect(status?.initContainerStatuses?.find(({ name }) => name === "runtimed")?.restartCount).toBe(1);
  await fixture.does("goes-on", "beside", "cat a/b/file");
});
