import { afterEach, expect, test } from "vitest";
import { type ApiServer, createApiServer } from "#apiserver/index.ts";
import { configMaps, type Pod, pods, secrets } from "#kube/builtin.ts";
import { createClient } from "#kube/client.ts";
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
class Machine {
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
        publish: (path, values) => void this.published.set(path, Object.fromEntries(values)),
        remove: async (path) => void this.directories.delete(path),
        list: async (path) =>
          [...this.directories].filter((one) => one.startsWith(`${path}/`)).map((one) => one.slice(path.length + 1)),
      },
      logs: new PodLogs({
        append: () => {
          if (this.isDiskFull) throw new Error("ENOSPC: no space left on device");
        },
      }),
      agentEnv: {},
    }).start(new AbortController().signal);
  }

  /** Creates a Pod that an earlier node process started. */
  async runningPod(): Promise<Pod> {
    const spec = { nodeName, containers: [{ name: "runtime", image: "i", args: ["executor"] }] };
    const made = await this.client.of(pods).create({ metadata: ref, spec });
    this.directories.add(layout.podDirectory(made.metadata.uid));
    const containerStatuses = [{ name: "runtime", ready: true, started: true, restartCount: 2 }];
    return this.client.of(pods).update({ ...made, status: { phase: "Running", containerStatuses } }, "status");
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

let machine = new Machine();
afterEach(() => {
  machine.api.close();
  machine = new Machine();
});

test("a restarted node keeps existing Pods and starts their containers, even if the first write fails", async () => {
  const { uid = "" } = (await machine.runningPod()).metadata;
  let refusals = 1;
  machine.api.faults.onRequest = ({ verb }) => (verb === "update" && refusals-- > 0 ? { kind: "conflict" } : undefined);
  await machine.startNode();
  await machine.clock.elapse(1000);
  const pod = await machine.pod();
  expect(pod?.metadata.uid).toBe(uid);
  expect(pod?.status).toMatchObject({ phase: "Running", containerStatuses: [{ name: "runtime", restartCount: 3 }] });
  expect(machine.ended).toEqual([uid]);
  expect(machine.started).toBe(1);
});

test("a Pod that was terminating when the node stopped is removed, with its processes and directory", async () => {
  const { uid = "" } = (await machine.runningPod()).metadata;
  await machine.client.of(pods).delete(ref);
  expect((await machine.pod())?.metadata.deletionTimestamp).toBeDefined();
  await machine.startNode();
  await machine.clock.elapse(60_000);
  expect(await machine.pod()).toBeUndefined();
  expect(machine.ended).toContain(uid);
  expect([...machine.directories]).toEqual([]);
});

test("the directory of a Pod from the previous node process is removed with the Pod", async () => {
  await machine.runningPod();
  await machine.startNode();
  await machine.clock.elapse(1000);
  await machine.client.of(pods).delete(ref);
  await machine.clock.elapse(1000);
  expect(await machine.pod()).toBeUndefined();
  expect([...machine.directories]).toEqual([]);
});

test("a Pod that was removed while the node was down leaves no process or directory", async () => {
  machine.directories.add(layout.podDirectory("gone"));
  await machine.startNode();
  await machine.clock.elapse(1000);
  expect(machine.ended).toEqual(["gone"]);
  expect([...machine.directories]).toEqual([]);
});

test("a full disk drops log lines but does not crash the node", async () => {
  await machine.startNode();
  const spec = { containers: [{ name: "runtime", image: "i", args: ["executor"] }] };
  await machine.client.of(pods).create({ metadata: ref, spec });
  await machine.clock.settle();
  expect(machine.started).toBe(1);
  machine.isDiskFull = true;
  expect(() => machine.print("a line")).not.toThrow();
});

test("mounted Secrets and ConfigMaps exist before the agent starts, and follow updates and deletions", async () => {
  const directory = (kind: string, name: string, uid: string) =>
    `${layout.podDirectory(uid)}/references/${kind}/${name}`;
  const text = (path: string) =>
    Object.entries(machine.published.get(path) ?? {}).map(([key, value]) => `${key}=${Buffer.from(value)}`);
  await machine.startNode();
  const { client, clock } = machine;
  const at = { name: "db", namespace: "default" };
  await client.of(secrets).create({ metadata: at, stringData: { user: "ada" } });
  const made = await client.of(pods).create({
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
  const { uid } = made.metadata;
  expect(machine.started).toBe(1);
  expect(text(directory("secrets", "db", uid))).toEqual(["user=ada"]);
  expect(machine.published.get(directory("configmaps", "settings", uid))).toEqual({});

  await client.of(secrets).patch(at, { stringData: { user: "bob" } });
  const binaryData = { raw: Buffer.from([0xff, 0]).toString("base64") };
  await client.of(configMaps).create({ metadata: { ...at, name: "settings" }, data: { level: "1" }, binaryData });
  await clock.settle();
  expect(text(directory("secrets", "db", uid))).toEqual(["user=bob"]);
  expect(machine.published.get(directory("configmaps", "settings", uid))).toEqual({
    level: Buffer.from("1"),
    raw: Buffer.from([0xff, 0]),
  });

  await client.of(secrets).delete(at);
  await clock.settle();
  expect(text(directory("secrets", "db", uid))).toEqual([]);
  expect(machine.started).toBe(1);
});
