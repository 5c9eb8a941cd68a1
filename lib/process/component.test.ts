import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { configMaps, leases } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { FaultyServer } from "#kube/testing/faulty-server.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { untilAborted } from "#util/aborted.ts";
import { type ComponentContext, runComponent } from "./component.ts";
import type { ComponentFlags } from "./flags.ts";
import { single } from "./metrics.ts";

const lease = { namespace: "platform", name: "kruntimes-scheduler" };

let directory: string;
let server: FaultyServer;
const stops: AbortController[] = [];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "component-"));
  await writeFile(join(directory, "token"), "t");
  server = await new FaultyServer().start();
});
afterEach(async () => {
  for (const stop of stops.splice(0)) stop.abort();
  await server.stop();
  await rm(directory, { recursive: true });
});

const freePort = () =>
  new Promise<number>((resolve) => {
    const probe = createServer().listen(0, () => {
      const address = probe.address();
      probe.close(() => resolve(typeof address === "object" && address !== null ? address.port : 0));
    });
  });

/** Starts a replica. Its work starts with `begin` and lasts until it is aborted. */
async function replica(
  clock: VirtualClock,
  leaderElect = true,
  begin: (work: ComponentContext) => Promise<void> = async () => {},
) {
  const port = await freePort();
  const stop = new AbortController();
  stops.push(stop);
  const state: { work: ComponentContext | undefined; ended: boolean | undefined } = {
    work: undefined,
    ended: undefined,
  };
  const ended = runComponent({
    name: "scheduler",
    flags: { port, leaderElect, namespace: "platform", logLevel: "info" },
    env: {
      KRUNTIMES_API_SERVER: server.url,
      KRUNTIMES_TOKEN_FILE: join(directory, "token"),
      POD_NAME: `pod-${port}`,
    },
    clock,
    random: seededRandom(port),
    logger: silentLogger,
    shutdown: stop.signal,
    async work(work) {
      state.work = work;
      await begin(work);
      work.started();
      await untilAborted(work.signal);
    },
  }).then((wasRequested) => {
    state.ended = wasRequested;
  });
  const get = async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    return { status: response.status, text: await response.text() };
  };

  return { state, ended, get, stop: () => stop.abort() };
}

/** Advances virtual time until the condition holds. Network calls take real time. */
const until = (clock: VirtualClock, description: string, condition: () => boolean | Promise<boolean>) =>
  eventually(description, async () => {
    await clock.elapse(250);
    return condition();
  });

const storedLease = (clock: VirtualClock) => createClient(memoryTransport(server.api, clock)).of(leases).get(lease);

test("one replica leads, and a ready standby takes over when the leader stops", async () => {
  const clock = new VirtualClock();
  const first = await replica(clock);
  await until(clock, "the first works", () => first.state.work !== undefined);
  const second = await replica(clock);
  expect((await second.get("/readyz")).status).toBe(200);
  expect((await first.get("/metrics")).text).toContain("\nkruntimes_leader 1\n");
  expect((await second.get("/metrics")).text).toContain("\nkruntimes_leader 0\n");
  expect((await storedLease(clock)).spec?.holderIdentity).toMatch(/^pod-[0-9]+_/);

  first.stop();
  await until(clock, "the first ended", () => first.state.ended === true);
  const at = clock.monotonic();
  await until(clock, "the second works", () => second.state.work !== undefined);
  // The Lease was released instead of being left to expire.
  expect(clock.monotonic() - at).toBeLessThan(5000);
});

test("a replica that loses its Lease cannot write, and exits so that it can restart", async () => {
  const clock = new VirtualClock();
  const instance = await replica(clock);
  await until(clock, "it works", () => instance.state.work !== undefined);
  const stored = await storedLease(clock);
  await createClient(memoryTransport(server.api, clock))
    .of(leases)
    .update({ ...stored, spec: { ...stored.spec, holderIdentity: "somebody-else" } });
  await until(clock, "it ended", () => instance.state.ended !== undefined);
  expect(instance.state.ended).toBe(false);
  const write = instance.state.work?.client
    .of(configMaps)
    .create({ metadata: { name: "late", namespace: "platform" } });
  await expect(write).rejects.toThrow("may no longer make changes");
});

test("is not ready while its caches are syncing", async () => {
  const clock = new VirtualClock();
  let filled = () => {};
  const filling = new Promise<void>((resolve) => {
    filled = resolve;
  });
  const instance = await replica(clock, true, () => filling);
  await until(clock, "it works", () => instance.state.work !== undefined);
  expect(await instance.get("/readyz")).toEqual({ status: 503, text: "not ready: the caches have not synced yet\n" });
  expect((await instance.get("/healthz")).status).toBe(200);
  filled();
  await until(clock, "it is ready", async () => (await instance.get("/readyz")).status === 200);
});

test("without leader election, starts immediately and takes no Lease", async () => {
  const clock = new VirtualClock();
  const instance = await replica(clock, false, async ({ showMetrics }) => {
    showMetrics(() => [single("kruntimes_shown", "gauge", "Shown.", 7)]);
  });
  await until(clock, "it works", () => instance.state.work !== undefined);
  await expect(storedLease(clock)).rejects.toMatchObject({ code: 404 });
  const { text } = await instance.get("/metrics");
  expect(text).toContain("\nkruntimes_shown 7\n");
  expect(text).toMatch(/\nprocess_resident_memory_bytes [0-9]+\n/);
  instance.stop();
  await until(clock, "it ended", () => instance.state.ended === true);
});

/** Runs a component outside a Pod. Its work is a single request. */
const runWith = (flags: Pick<ComponentFlags, "kubeconfig" | "as">, env = {}) =>
  runComponent({
    name: "scheduler",
    flags: { port: 0, leaderElect: false, namespace: "platform", logLevel: "info", ...flags },
    env,
    clock: new VirtualClock(),
    random: seededRandom(1),
    logger: silentLogger,
    shutdown: new AbortController().signal,
    work: async ({ client }) => void (await client.of(configMaps).list({})),
  });

test("outside a Pod, a component uses --kubeconfig and --as, but not KUBECONFIG", async () => {
  const kubeconfig = join(directory, "kubeconfig");
  await expect(runWith({ kubeconfig })).rejects.toThrow(
    `kruntimes scheduler: the kubeconfig ${kubeconfig} cannot be read`,
  );
  const secure = await new FaultyServer(makeCertificate("server")).start();
  onTestFinished(() => secure.stop());
  const content = {
    clusters: [{ name: "c", cluster: { server: secure.url, "insecure-skip-tls-verify": true } }],
    users: [{ name: "u", user: { token: "admin" } }],
    contexts: [{ name: "x", context: { cluster: "c", user: "u" } }],
    "current-context": "x",
  };
  await writeFile(kubeconfig, JSON.stringify(content));
  await expect(runWith({}, { KUBECONFIG: kubeconfig })).rejects.toThrow("outside a cluster, pass --kubeconfig");
  await runWith({ kubeconfig, as: "scheduler" });
  expect(secure.received.map(({ incoming }) => incoming.headers)).toMatchObject([
    { authorization: "Bearer admin", "impersonate-user": "scheduler" },
  ]);
});
