/**
 * An operator's month in about an hour, on three nodes: an upgrade from 0.2.0, new settings, a rollout, drains and restarts, while
 * schedules and webhooks keep starting runs. Only the retentions and the interval of the sweep are shorter than their defaults.
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { createInformer } from "#kube/informer.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { drainNode, nodeNames } from "#test/cluster/nodes.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, kubectl, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { startLedger } from "#test/support/ledger.ts";
import { longJobs, pipeline, pipelineSteps, startSender } from "#test/support/month-workload.ts";
import { startPostgres } from "#test/support/postgres.ts";
import { checkOutRelease } from "#test/support/releases.ts";
import { PageShell } from "#test/support/task-page.ts";

const patiently = { timeout: 900_000, interval: 2000 };
/** The number of scheduled runs in each period whose usage is compared. A period is longer than any data is kept. */
const period = 8;
const kinds = ["workflowruns", "runs", "persistentworkspaces", "controllerrevisions", "archivedworkflowruns"];

type Usage = Readonly<Record<string, number>>;

/** Counts the objects of a namespace, and the files and bytes on the volume of its store. */
async function usageOf(namespace: string): Promise<Usage> {
  const linesOf = async (...args: string[]) => (await kubectl(["-n", namespace, ...args])).split("\n").filter(Boolean);
  const sizes = await linesOf("exec", "deploy/store-runtimes", "--", "find", "/data", "-type", "f", "-printf", "%s\n");
  const usage: Record<string, number> = { files: sizes.length, bytes: sizes.reduce((sum, n) => sum + Number(n), 0) };
  for (const kind of kinds) usage[kind] = (await linesOf("get", kind, "-o", "name")).length;
  return usage;
}

const once = (keys: readonly string[]) => Object.fromEntries(keys.map((key) => [key, 1]));
const stepsOf = (prefixes: readonly string[]) =>
  prefixes.flatMap((one) => pipelineSteps.map((step) => `${one}/${step}`));

test.runIf(ownCluster)("workflows can be left alone for a month of maintenance", { timeout: 7_200_000 }, async () => {
  await using stack = new AsyncDisposableStack();
  const client = adminClient();
  const shell = stack.use(await PageShell.open({}, {}));
  const postgres = stack.use(await startPostgres(await nodeAddress()));
  const ledger = stack.use(await startLedger(await nodeAddress()));
  stack.defer(() => void script("install-cluster.sh", "restore"));
  await shell.run(script("install-cluster.sh", "prepare"));
  const { name: namespace } = await testNamespace("month");
  const k = (command: string) => shell.run(`kubectl -n ${namespace} ${command}`);

  const checkouts = { old: await checkOutRelease("14d9c59"), current: join(import.meta.dirname, "../../..") };
  for (const [tag, root] of Object.entries(checkouts))
    await shell.run(
      `'${root}/scripts/push-images.sh' "$REGISTRY" $BUILD_FLAGS --tag ${tag} --image store --image bash --image platform`,
    );
  async function install(tag: keyof typeof checkouts, platform: object = {}, runtimes: object = {}): Promise<void> {
    await shell.writeFile("platform.json", JSON.stringify(platform));
    await shell.writeFile("runtimes.json", JSON.stringify(runtimes));
    const values = "--platform-values platform.json --runtimes-values runtimes.json";
    await shell.run(`'${checkouts[tag]}/scripts/install.sh' "$REGISTRY" --tag ${tag} -n ${namespace} ${values}`);
  }

  console.log("Installing 0.2.0 with an archive");
  await shell.run(`
    kubectl wait --for=delete namespace/kruntimes --timeout=5m; kubectl create namespace kruntimes
    kubectl create secret generic archive -n kruntimes --from-literal=uri='${postgres.url}'`);
  await install(
    "old",
    { archive: { secretName: "archive", retention: "4m" }, controller: { artifactSweepInterval: "1m" } },
    { runtimes: { python: { enabled: false }, node: { enabled: false } } },
  );

  // The retention deletes runs, so a watch keeps their last versions.
  const lastSeen = new Map<string, WorkflowRun>();
  const informer = createInformer(client, workflowRuns, { clock, random, logger, namespace });
  informer.onChange((_, run) => run && lastSeen.set(run.metadata.name, run));
  informer.start(stack.adopt(new AbortController(), (watching) => watching.abort()).signal);
  const unsuccessful = () =>
    [...lastSeen].flatMap(([name, { status }]) => (status?.phase === "Succeeded" ? [] : [{ name, ...status }]));
  /** Stops at the first failed run, instead of waiting for work that will never be done. */
  async function waitFor(holds: () => unknown): Promise<void> {
    const failed = () => unsuccessful().filter(({ completionTime }) => completionTime);
    await expect.poll(async () => failed().length > 0 || (await holds()), patiently).toBeTruthy();
    expect(failed()).toEqual([]);
  }

  const scheduled = { on: { schedule: [{ cron: "* * * * *" }] }, jobs: pipeline(ledger, "schedule/${{ run.name }}") };
  await client.of(workflows).create({ metadata: { namespace, name: "minutely" }, spec: scheduled });
  const scheduledRuns = () => [...new Set(Object.keys(ledger.counts("schedule/")).map((key) => key.split("/")[1]))];
  async function duringScheduledRuns(count: number, work: () => unknown = () => {}): Promise<void> {
    const target = scheduledRuns().length + count;
    await waitFor(async () => {
      await work();
      return scheduledRuns().length >= target;
    });
  }

  /** Returns a function that lets the jobs finish, and checks them. */
  async function startLongJobs(name: string, length: number): Promise<() => Promise<void>> {
    const { jobs, keys } = longJobs(ledger, name, length);
    await client.of(workflowRuns).create({ metadata: { namespace, name }, spec: { jobs } });
    const status = () => lastSeen.get(name)?.status;
    await waitFor(() => status()?.jobs?.gated?.phase === "Suspended" && `${name}/busy-0` in ledger.counts(name));
    return async () => {
      ledger.release(name);
      await shell.run(`krt -n ${namespace} workflow resume ${name}`);
      await waitFor(() => status()?.phase === "Succeeded");
      expect(ledger.counts(`${name}/`)).toEqual(once(keys));
    };
  }

  const finishOldJobs = await startLongJobs("across-upgrade", 1);
  await duringScheduledRuns(1);
  console.log("Upgrading");
  await install("current");
  await duringScheduledRuns(1);
  await finishOldJobs();

  console.log("Turning on the new settings");
  const secret = randomUUID();
  await k(`create secret generic webhook-secrets --from-literal=hook=${secret}`);
  const webhook = { inputs: { n: "${{ body.n }}" }, duplicateWindow: "3m" };
  const hook = { inputs: { n: {} }, on: { webhook }, jobs: pipeline(ledger, "delivery/${{ inputs.n }}") };
  await client.of(workflows).create({ metadata: { namespace, name: "hook" }, spec: hook });
  await install(
    "current",
    { retention: { maxAge: "2m" }, receiver: { namespaces: { [namespace]: { workflows: ["hook"] } } } },
    { artifacts: { saveWorkspaces: true } },
  );
  const receiver = await k("get service kruntimes-receiver -o jsonpath={.spec.clusterIP}");
  const sender = startSender(`http://${receiver}/v1/namespaces/${namespace}/workflows/hook/webhook`, secret);
  stack.defer(async () => void (await Promise.allSettled([sender.stop()])));
  const finishNewJobs = await startLongJobs("across-maintenance", 100);

  console.log("Changing a template");
  await install("current", {}, { runtimes: { bash: { resources: { limits: { memory: "3Gi" } } } } });
  for (const node of nodeNames) {
    console.log(`Draining ${node}`);
    await drainNode(node, "12m");
    await k("rollout status deployment/store-runtimes --timeout=5m");
  }
  console.log("Restarting the database and the store");
  await postgres.kill();
  await duringScheduledRuns(1);
  await postgres.start();
  await k("rollout restart deployment/store-runtimes");
  await k("rollout status deployment/store-runtimes --timeout=12m");
  await finishNewJobs();
  expect(lastSeen.get("across-maintenance")?.status?.jobs?.busy?.moves).toBeDefined();

  async function meanUsage(): Promise<Usage> {
    const samples: Usage[] = [];
    await duringScheduledRuns(period, async () => samples.push(await usageOf(namespace)));
    const meanOf = (key: string) => samples.reduce((sum, usage) => sum + (usage[key] ?? 0), 0) / samples.length;
    return Object.fromEntries(Object.keys(samples[0] ?? {}).map((key) => [key, Math.round(meanOf(key))]));
  }
  console.log("Leaving the installation alone");
  await duringScheduledRuns(period);
  const earlier = await meanUsage();
  const later = await meanUsage();
  console.table({ earlier, later });
  for (const [key, value] of Object.entries(later))
    expect.soft(value, `${key} level off`).toBeLessThanOrEqual(1.15 * (earlier[key] ?? 0) + 2);

  await k(`patch kwf minutely --type=json -p '[{"op": "add", "path": "/spec/on/schedule/0/suspend", "value": true}]'`);
  const deliveries = Array.from({ length: await sender.stop() }, (_, n) => `delivery/${n}`);
  await expect.poll(unsuccessful, patiently).toEqual([]);
  // A slow leak would pass the comparison above. The byte limit allows for a few metadata files.
  const empty = { ...Object.fromEntries(kinds.map((kind) => [kind, 0])), bytes: expect.toSatisfy((n) => n < 10_000) };
  await expect.poll(() => usageOf(namespace), patiently).toMatchObject(empty);

  expect(ledger.counts("delivery/")).toEqual(once(stepsOf(deliveries)));
  expect(ledger.counts("schedule/")).toEqual(once(stepsOf(scheduledRuns().map((name) => `schedule/${name}`))));
  // The name of a scheduled run contains its time, in minutes since the epoch.
  const minutes = scheduledRuns().map((name) => Number(name?.split("-")[1]));
  expect(minutes.toSorted((a, b) => a - b)).toEqual(minutes.map((_, index) => Math.min(...minutes) + index));
  console.log(`${minutes.length} scheduled times and ${deliveries.length} deliveries ran once each`);
});
