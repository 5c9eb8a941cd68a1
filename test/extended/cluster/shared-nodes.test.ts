/**
 * Three namespaces with the default values share three nodes, and nobody sizes a pool. Jobs report to a ledger and
 * wait for the test, so no result depends on the speed of the machine.
 */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, inject, test } from "vitest";
import { approximateAmount } from "#api/kubernetes/quantity.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Client } from "#kube/resource.ts";
import { podsOf } from "#test/cluster/platform.ts";
import { adminClient, apply, helm, kubectl, nodeAddress, until } from "#test/cluster/support.ts";
import { addNamespace, install, uninstall } from "#test/cluster/two-command.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { programOf } from "#test/integration/support/entry.ts";
import { type Ledger, startLedger } from "#test/support/ledger.ts";

const timeoutMs = 300_000;
const polling = { timeout: timeoutMs, interval: 1000 };
const chart = join(import.meta.dirname, "../../../charts/kruntimes-runtimes");

/** The ceiling admits a job that fits no node of any machine. The tests do not build the image of the Runtime `node`. */
const autoscaling = { idleTimeout: "10s", maxResources: { memory: "16Ti" } };
const values = { runtimes: { runtimes: { bash: { autoscaling }, node: { enabled: false } } } };

/** The store, the two idle Pods, and one more Pod. */
const quota = { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "team" }, spec: { hard: { pods: "4" } } };

let client: Client;
let ledger: Ledger;
let busy: string;
let quiet: string;
let limited: string;

interface Jobs {
  readonly count?: number;
  readonly run?: string;
  readonly requests?: Readonly<Record<string, string>>;
}

const untilReleased = (name: string): string => `until ${ledger.isReleased(name)}; do sleep 2; done`;

/** Each job records the key `NAME/INSTANCE/POD`. */
async function startJobs(namespace: string, name: string, { count = 1, run = "true", requests }: Jobs): Promise<void> {
  const work = {
    "runs-on": "bash",
    env: { INSTANCE: "${{ matrix.n }}" },
    strategy: { matrix: { n: Array.from({ length: count }, (_, n) => n) } },
    ...(requests && { resources: { requests } }),
    steps: [{ run: `${ledger.record(`${name}/$INSTANCE/$HOSTNAME`)}\n${run}` }],
  };
  await client.of(workflowRuns).create({ metadata: { namespace, name }, spec: { jobs: { work } } });
}

const statusOf = async (namespace: string, name: string) =>
  (await client.of(workflowRuns).get({ namespace, name })).status;

async function expectResult(namespace: string, name: string, phase: string, count = 1): Promise<void> {
  const ref = { namespace, name };
  const { status } = await until(client, workflowRuns, ref, (run) => !!run.status?.completionTime, timeoutMs);
  expect(status?.phase, JSON.stringify(status)).toBe(phase);
  expect(Object.values(ledger.counts(`${name}/`))).toEqual(Array(count).fill(1));
}

async function expectUnschedulable(namespace: string, name: string, explanation: RegExp): Promise<void> {
  await expect
    .poll(async () => (await statusOf(namespace, name))?.waiting, polling)
    .toEqual({ reason: "Unschedulable", message: expect.stringMatching(explanation) });
  expect(await kubectl(["get", "workflowruns", name, "--namespace", namespace])).toMatch(/Running +Unschedulable/);
  await expectNotDegraded(namespace);
}

async function expectNotDegraded(namespace: string): Promise<void> {
  const { status } = await client.of(runtimes).get({ namespace, name: "bash" });
  expect(findCondition(status?.conditions, "Degraded")).not.toMatchObject({ status: "True" });
}

const podNameOf = (name: string): string | undefined => Object.keys(ledger.counts(`${name}/`))[0]?.split("/")[2];

const podNames = async (namespace: string, runtime = "bash"): Promise<string[]> =>
  (await podsOf(client, namespace, runtime)).map(({ metadata }) => metadata.name);

async function expectIdlePools(): Promise<void> {
  for (const namespace of [busy, quiet, limited])
    for (const runtime of ["bash", "python"])
      await expect.poll(() => podNames(namespace, runtime), polling).toHaveLength(1);
}

describe.runIf(ownCluster)("namespaces that share the nodes", { timeout: 3 * timeoutMs }, () => {
  beforeAll(async () => {
    client = adminClient();
    ledger = await startLedger(await nodeAddress());
    busy = await install("busy", values);
    quiet = await addNamespace("quiet", values);
    limited = await addNamespace("limited", values, async (namespace) => void (await apply([quota], namespace)));
  }, 6 * timeoutMs);

  afterEach(async () => {
    for (const namespace of [busy, quiet, limited])
      await kubectl(["delete", "workflowruns", "--all", "--namespace", namespace]);
  }, timeoutMs);

  afterAll(async () => {
    ledger[Symbol.dispose]();
    await kubectl(["delete", "namespace", "--wait=false", ...[busy, quiet, limited].filter(Boolean)]);
    uninstall();
  }, 3 * timeoutMs);

  test("a full quota and a full cluster make jobs wait, fail nothing, and do not block another namespace", async () => {
    await startJobs(limited, "quota", { count: 12, run: untilReleased("quota") });
    await expectUnschedulable(limited, "quota", /exceeded quota/);

    const nodeCpu = Number(await kubectl(["get", "node", "node1", "--output=jsonpath={.status.capacity.cpu}"]));
    const cpu = Math.min(8, nodeCpu / 4);
    const count = Math.ceil((3 * nodeCpu) / cpu);
    await startJobs(busy, "flood", { count, requests: { cpu: `${1000 * cpu}m` }, run: untilReleased("flood") });
    await expectUnschedulable(busy, "flood", /Insufficient cpu/);

    await startJobs(quiet, "small", { count: 2 });
    await expectResult(quiet, "small", "Succeeded", 2);

    ledger.release("quota");
    ledger.release("flood");
    await expectResult(limited, "quota", "Succeeded", 12);
    await expectResult(busy, "flood", "Succeeded", count);
    await expectIdlePools();
  });

  test("the Pod of a job requests at least what the job requests", async () => {
    await startJobs(quiet, "large", { requests: { cpu: "1", memory: "6Gi" }, run: untilReleased("large") });
    await expect.poll(() => podNameOf("large"), polling).toBeDefined();
    const pod = (await podsOf(client, quiet, "bash")).find(({ metadata }) => metadata.name === podNameOf("large"));
    const requests = pod?.spec.containers.find(({ name }) => name === "runtime")?.resources?.requests;
    expect(approximateAmount(requests?.cpu)).toBeGreaterThanOrEqual(1);
    expect(approximateAmount(requests?.memory)).toBeGreaterThanOrEqual(6 * 2 ** 30);
    ledger.release("large");
    await expectResult(quiet, "large", "Succeeded");
  });

  test("exec opens the files of a failed job after the pool has scaled down", async () => {
    // The minimum keeps no Pod of either size, and the second Pod becomes idle later.
    await startJobs(busy, "failed", { requests: { memory: "2Gi" }, run: "echo evidence >file; exit 1" });
    await expectResult(busy, "failed", "Failed");
    await startJobs(busy, "later", { requests: { memory: "3Gi" } });
    await expectResult(busy, "later", "Succeeded");
    await expect.poll(() => podNames(busy), polling).not.toContain(podNameOf("later"));

    const command = [programOf("krt"), "workflow", "exec", "failed", "--namespace", busy, "--", "cat", "file"];
    const env = { ...process.env, KUBECONFIG: inject("kubeconfig") };
    expect((await promisify(execFile)(process.execPath, command, { env })).stdout).toBe("evidence\n");
  });

  test("a job that fits no node waits with the explanation of Kubernetes, and does not block an upgrade", async () => {
    await startJobs(quiet, "huge", { requests: { memory: "8Ti" } });
    await expectUnschedulable(quiet, "huge", /Insufficient memory/);

    const oldPods = await podNames(quiet);
    const options = ["--namespace", quiet, `--timeout=${timeoutMs}ms`];
    const change = "--set=runtimes.bash.podAnnotations.upgraded=once";
    await helm(["upgrade", "runtimes", chart, "--reuse-values", "--wait", change, ...options]);
    // Helm 3 does not wait for custom resources. Helm 4 waits for this condition.
    await expect
      .poll(async () => (await podNames(quiet)).filter((name) => oldPods.includes(name)), polling)
      .toEqual([]);
    await kubectl(["wait", "runtimes/bash", "--for=condition=Ready", ...options]);
    await expectUnschedulable(quiet, "huge", /Insufficient memory/);
  });

  test("all pools return to their minimum", expectIdlePools);
});
