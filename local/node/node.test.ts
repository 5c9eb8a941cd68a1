import { afterEach, expect, test } from "vitest";
import { type ApiServer, createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { configMaps, type Pod, pods, secrets } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { nodeLayout } from "./layout.ts";
import { createNode, nodeName } from "./node.ts";
import { PodLogs } from "./pod-logs.ts";

const ref = { name: "p", namespace: "default" };
const layout = nodeLayout("/state");

/** A fake machine that only records processes and directories. */
class NodeFixture {
  readonly clock = new VirtualClock();
  readonly api: ApiServer = createApiServer({ crds: [], clock: this.clock, random: seededRandom(1) });
  readonly client: Client = createClient(memoryTransport(this.api, this.clock));
  readonly directories = new Set<string>();
  readonly published = new Map<string, Record<string, Uint8Array>>();
  readonly ended: string[] = [];
  started = 0;
  /** The node's handler for a process's output. */
  print: (line: string) => void = () => {};
  isDiskFull = false;
  stored = "";

  /** Starts a node. The processes of its Pods live until the node stops them. */
  startNode(): Promise<void> {
    return createNode({
      client: this.client,
      clock: this.clock,
      random: seededRandom(2),
      logger: silentLogger,
      layout,
      processes: {
        start: ({ onOutput }) => {
          this.started++;
          this.print = (line) => onOutput(Buffer.from(`${line}\n`));
          const { promise: ended, resolve } = Promise.withResolvers<string>();
          return { pid: this.started, ended, signal: () => resolve("by a signal") };
        },
        endPod: async (uid) => void this.ended.push(uid),
      },
      directories: {
        make: (path) => void this.directories.add(path),
        makeVolume: (path) => path,
        publish: (path, values) => void this.published.set(path, Object.fromEntries(values)),
        remove: async (path) => void this.directories.delete(path),
        list: async (path) =>
          [...this.directories].filter((one) => one.startsWith(`${path}/`)).map((one) => one.slice(path.length + 1)),
      },
      logs: new PodLogs(
        {
          append: (_, lines) => {
            if (this.isDiskFull) throw new Error("ENOSPC: no space left on device");

            this.stored += Buffer.from(lines).toString();
          },
        },
        { clock: this.clock, logger: silentLogger },
      ),
      agentEnv: {},
    }).start(new AbortController().signal);
  }

  /** Creates a Pod that an earlier node process started. */
  async runningPod(): Promise<Pod> {
    const spec = { nodeName, containers: [{ name: "runtime", image: "i", args: ["executor"] }] };
    const created = await this.client.of(pods).create({ metadata: ref, spec });
    this.directories.add(layout.podDirectory(created.metadata.uid));
    const containerStatuses = [{ name: "runtime", ready: true, started: true, restartCount: 2 }];
    return this.client.of(pods).update({ ...created, status: { phase: "Running", containerStatuses } }, "status");
  }

  pod(): Promise<Pod | undefined> {
    return this.client
      .of(pods)
      .get(ref)
      .catch((error: unknown) => {
        if (isNotFound(error)) return undefined;
        throw error;
      });
  }
}

let fixture = new NodeFixture();
afterEach(() => {
  fixture.api.close();
  fixture = new NodeFixture();
});

test("a restarted node keeps existing Pods and starts their containers, even if the first write fails", async () => {
  const { uid = "" } = (await fixture.runningPod()).metadata;
  let rejections = 1;
  fixture.api.faults.onRequest = ({ verb }) =>
    verb === "update" && rejections-- > 0 ? { kind: "conflict" } : undefined;
  await fixture.startNode();
  await fixture.clock.elapse(1000);
  const pod = await fixture.pod();
  expect(pod?.metadata.uid).toBe(uid);
  expect(pod?.status).toMatchObject({ phase: "Running", containerStatuses: [{ name: "runtime", restartCount: 3 }] });
  expect(fixture.ended).toEqual([uid]);
  expect(fixture.started).toBe(1);
});

test("a Pod that was terminating when the node stopped is removed, with its processes and directory", async () => {
  const { uid = "" } = (await fixture.runningPod()).metadata;
  await fixture.client.of(pods).delete(ref);
  expect((await fixture.pod())?.metadata.deletionTimestamp).toBeDefined();
  await fixture.startNode();
  await fixture.clock.elapse(60_000);
  expect(await fixture.pod()).toBeUndefined();
  expect(fixture.ended).toContain(uid);
  expect([...fixture.directories]).toEqual([]);
});

test("the directory of a Pod from the previous node process is removed with the Pod", async () => {
  await fixture.runningPod();
  await fixture.startNode();
  await fixture.clock.elapse(1000);
  await fixture.client.of(pods).delete(ref);
  await fixture.clock.elapse(1000);
  expect(await fixture.pod()).toBeUndefined();
  expect([...fixture.directories]).toEqual([]);
});

test("a Pod that was removed while the node was down leaves no process or directory", async () => {
  fixture.directories.add(layout.podDirectory("gone"));
  await fixture.startNode();
  await fixture.clock.elapse(1000);
  expect(fixture.ended).toEqual(["gone"]);
  expect([...fixture.directories]).toEqual([]);
});

test("log lines wait for space on a full disk, and are stored in order", async () => {
  await fixture.startNode();
  const spec = { containers: [{ name: "runtime", image: "i", args: ["executor"] }] };
  await fixture.client.of(pods).create({ metadata: ref, spec });
  await fixture.clock.settle();
  expect(fixture.started).toBe(1);
  fixture.isDiskFull = true;
  fixture.print("first");
  await fixture.clock.elapse(1000);
  fixture.isDiskFull = false;
  fixture.print("second");
  await fixture.clock.elapse(1000);
  fixture.print("third");
  expect(fixture.stored).toBe("first\nsecond\nthird\n");
});

test("mounted Secrets and ConfigMaps exist before the agent starts, and follow updates and deletions", async () => {
  const directory = (kind: string, name: string, uid: string) =>
    `${layout.podDirectory(uid)}/references/${kind}/${name}`;
  const text = (path: string) =>
    Object.entries(fixture.published.get(path) ?? {}).map(([key, value]) => `${key}=${Buffer.from(value)}`);
  await fixture.startNode();
  const { client, clock } = fixture;
  const at = { name: "db", namespace: "default" };
  await client.of(secrets).create({ metadata: at, stringData: { user: "ada" } });
  const created = await client.of(pods).create({
    metadata: ref,
    spec: {
      containers: [{ name: "runtime", image: "i", args: ["executor"] }],
      volumes: [
        { name: "kruntimes-secret-0", secret: { secretName: "db", optional: true } },
        { name: "kruntimes-configmap-0", configMap: { name: "settings", optional: true } },
      ],
    },
  });
  await clock.settle();
  const { uid } = created.metadata;
  expect(fixture.started).toBe(1);
  expect(text(directory("secrets", "db", uid))).toEqual(["user=ada"]);
  expect(fixture.published.get(directory("configmaps", "settings", uid))).toEqual({});

  await client.of(secrets).patch(at, { stringData: { user: "bob" } });
  const binaryData = { raw: Buffer.from([0xff, 0]).toString("base64") };
  await client.of(configMaps).create({ metadata: { ...at, name: "settings" }, data: { level: "1" }, binaryData });
  await clock.settle();
  expect(text(directory("secrets", "db", uid))).toEqual(["user=bob"]);
  expect(fixture.published.get(directory("configmaps", "settings", uid))).toEqual({
    level: Buffer.from("1"),
    raw: Buffer.from([0xff, 0]),
  });

  await client.of(secrets).delete(at);
  await clock.settle();
  expect(text(directory("secrets", "db", uid))).toEqual([]);
  expect(fixture.started).toBe(1);
});
