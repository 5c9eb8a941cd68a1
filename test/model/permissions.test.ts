/** Checks the permissions of the components that are not simulated against the calls that their code makes. */

import { expect, test } from "vitest";
import { relayResults } from "#add-ons/batches/routes/relay.ts";
import { keepRunning } from "#add-ons/e2b/routes/keep-running.ts";
import { FunctionRouter } from "#add-ons/functions/router/router.ts";
import { tlsLink } from "#agent-link/links.ts";
import { batches, runs, runtimes } from "#api/resources.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { createClient } from "#clients/client.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { keptLogs } from "#extension-api/kept-logs/kept-logs.ts";
import { clusterRuns } from "#extension-api/pod-logs/cluster-runs.ts";
import { podLogs } from "#extension-api/pod-logs/pod-logs.ts";
import { relayUpload } from "#extension-api/uploads/relay.ts";
import { configMaps, pods } from "#kube/builtin.ts";
import { createRecorder } from "#kube/events.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { createLeaseElection } from "#kube/lease.ts";
import { pathOf } from "#kube/resource.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import type { Transport } from "#kube/transport.ts";
import { AccessControl } from "#serving/access/access.ts";
import { tokenReviews } from "#serving/access/token-review.ts";
import { systemClock } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { chartPermissions, permissionFor } from "#test/support/chart-permissions.ts";
import { liveLookups } from "#webhook/lookups.ts";

const namespace = "n";
const clock = systemClock;

/** Creates an API server that records its requests. */
function arrange() {
  const api = new FakeApi();
  const usedPermissions = new Set<string>();
  api.before = (request) => void usedPermissions.add(permissionFor(request));
  const transport: Transport = {
    ...memoryTransport(api, clock),
    async streamBytes(request) {
      usedPermissions.add(permissionFor(request));
      return (async function* () {})();
    },
  };
  return {
    api,
    usedPermissions,
    deps: { client: createClient(transport), clock, random: seededRandom(1), logger: silentLogger },
  };
}

type Deps = ReturnType<typeof arrange>["deps"];

/** Emits one Event and then repeats it. */
async function warn(deps: Deps, usedPermissions: ReadonlySet<string>): Promise<void> {
  const recorder = createRecorder({ ...deps, component: "kruntimes.io/test", instance: "a" });
  const involvedObject = { apiVersion: "v1", kind: "Pod", name: "a", namespace };
  recorder.event(involvedObject, "Warning", "CertificateExpiring", "soon");
  await eventually("the Event is there", () => usedPermissions.has("create events.events.k8s.io"));
  recorder.event(involvedObject, "Warning", "CertificateExpiring", "soon");
  await recorder.close();
}

/** Looks for a function, and reports a call. */
async function route(deps: Deps, usedPermissions: ReadonlySet<string>): Promise<void> {
  const router = new FunctionRouter({ ...deps, replica: "a", link: () => expect.unreachable() });
  await router.start();
  await expect(router.endpoints.find(namespace, "a")).rejects.toThrow('function "a" not found');
  await eventually("both kinds are watched", () =>
    ["runs", "functions"].every((kind) => usedPermissions.has(`watch ${kind}.kruntimes.io`)),
  );
  router.metrics.begin(namespace, "a")(200, undefined);
  await router.close();
}

const sorted = (permissions: Iterable<string>) => [...new Set(permissions)].sort();

test("the webhook has exactly the permissions that its code needs", async () => {
  const { usedPermissions, deps } = arrange();
  const lookups = liveLookups(() => deps.client, clock);
  const { inSlices: _, mayUse, mayStart, mayGet, workflowPage, artifactLosses, ...reads } = lookups;
  for (const read of Object.values(reads)) expect(await read(namespace, "a")).toBeUndefined();
  await workflowPage(namespace);
  await artifactLosses(namespace, [{ runUid: "u", name: "a" }]).catch(() => {});
  await mayStart({ username: "ann", groups: [] }, namespace).catch(() => {});
  await mayGet({ username: "ann", groups: [] }, namespace, { group: "g", plural: "things" }, "a").catch(() => {});
  await mayUse({ username: "ann", groups: [] }, namespace, "a").catch(() => {}); // the response is not meaningful
  await warn(deps, usedPermissions);
  expect(sorted(usedPermissions)).toEqual(sorted(chartPermissions("rbac/webhook.yaml")));
});

test("the run-extension-api has exactly the permissions that its code needs", async () => {
  const { api, usedPermissions, deps } = arrange();
  const stopping = new AbortController();
  const { signal } = stopping;

  const runs = clusterRuns(deps);
  await expect(runs.get(namespace, "a", signal)).rejects.toThrow("not found");
  const leave = runs.observe(namespace, "a", () => {});
  await eventually("the Run is watched", () => api.watches > 0);
  leave();

  await api.handle({ method: "POST", path: pathOf(pods, { namespace }), body: { metadata: { name: "a", namespace } } });
  usedPermissions.delete("create pods");
  const log = await podLogs(deps).open({ namespace, name: "a", uid: undefined }, false, signal);
  await log.has(undefined, 0);
  await log.close();

  const labels = { "kruntimes.io/runtime": "r", "kruntimes.io/keeps-logs": "true" };
  const status = { conditions: [{ type: "Ready", status: "True" }] };
  const containers = [{ name: "runtimed", image: "x", args: ["--artifact-claim=other"] }];
  await api.handle({
    method: "POST",
    path: pathOf(pods, { namespace }),
    body: { metadata: { name: "b", namespace, labels }, spec: { containers }, status },
  });
  await api.handle({
    method: "POST",
    path: pathOf(configMaps, { namespace }),
    body: { metadata: { name: "k-run-extension-api-keys", namespace } },
  });
  for (const created of ["pods", "configmaps"]) usedPermissions.delete(`create ${created}`);
  const link = tlsLink({
    ...deps,
    installation: { namespace, name: "k" },
    caller: "run-extension-api",
    replica: "a",
    signal,
  });
  const wanted = { namespace, runtime: "r", runUid: "u", pod: "gone", from: 1, to: 1, endedMs: 0 };
  await expect(keptLogs({ ...deps, link }).open(wanted, signal)).rejects.toThrow("has not published its address");
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "c" } };
  const idle = { metadata: { name: "idle", namespace }, spec: { artifactStore } };
  await api.handle({ method: "POST", path: pathOf(runtimes, { namespace }), body: idle });
  usedPermissions.delete("create runtimes.kruntimes.io");
  await expect(keptLogs({ ...deps, link }).open({ ...wanted, runtime: "deleted" }, signal)).rejects.toThrow("waiting");
  const batch = { metadata: { name: "a", namespace }, spec: { runtime: "r", args: ["true"], completions: 1 } };
  await api.handle({ method: "POST", path: pathOf(batches, { namespace }), body: batch });
  usedPermissions.delete("create batches.kruntimes.io");
  await expect(relayResults({ ...deps, link }, batch.metadata, { wait: "true" })).rejects.toThrow("not found");
  await route(deps, usedPermissions);
  const upload = { digest: `sha256:${"0".repeat(64)}`, sizeBytes: 1 };
  await expect(relayUpload({ ...deps, link }, { namespace, name: "r" }, upload)).rejects.toThrow("not found");
  const archive = sqliteArchive(":memory:");
  await expect(new ArchiveReader(archive, deps).get(batches, batch.metadata)).rejects.toThrow("not found");
  await archive.close();
  const session = { namespace, name: "a" };
  const access = new AccessControl({ transport: deps.client.transport, clock: deps.clock });
  await expect(access.demandWorkspace({ username: "ann", groups: [] }, session)).rejects.toThrow("check");
  await warn(deps, usedPermissions);
  expect(sorted(usedPermissions)).toEqual(
    sorted([...chartPermissions("rbac/run-extension-api.yaml"), ...chartPermissions("_caller-keys.tpl")]),
  );
  stopping.abort();
});

test("the gateway has exactly the permissions that its code needs, and otherwise uses the caller's token", async () => {
  const { api, usedPermissions, deps } = arrange();
  await route(deps, usedPermissions);
  const { transport } = deps.client;
  const access = new AccessControl({ transport, clock, authenticate: tokenReviews(transport) });
  await access.user("Bearer x").catch(() => {}); // the responses are not meaningful
  await access.demand({ username: "ann", groups: [] }, "call", { namespace, name: "a" }).catch(() => {});
  const status = { phase: "Ready", startTime: "2020-01-01T00:00:00Z" };
  const sandbox = { metadata: { name: "sandbox", namespace }, spec: { timeout: "1m", mode: { session: {} } }, status };
  await api.handle({ method: "POST", path: pathOf(runs, { namespace }), body: sandbox });
  usedPermissions.delete("create runs.kruntimes.io");
  await keepRunning("sandbox", 300, { ...deps, namespace }, new AbortController().signal);
  expect(sorted(usedPermissions)).toEqual(sorted(chartPermissions("rbac/gateway.yaml")));
});

test("a standby replica has the Lease permissions that its code needs", async () => {
  const { usedPermissions, deps } = arrange();
  const identity = { namespace, name: "kruntimes-scheduler", identity: "a" };
  const election = createLeaseElection({ ...deps, ...identity, retryPeriodMs: 10 });
  const lead = () => eventually("the Lease is renewed", () => usedPermissions.has("update leases.coordination.k8s.io"));
  await election.run(async () => void (await lead()), new AbortController().signal);
  expect(sorted(usedPermissions)).toEqual(sorted(chartPermissions("_rbac.tpl")));
});
