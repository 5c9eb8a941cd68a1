import { expect, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { namespaces, type Pod, pods } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { type ApiRequest, failure, StatusError, TransportError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { createDrain } from "./drain.ts";

const drainMs = 60_000;
const self = { pod: "p", podUid: "", namespace: "n", runtime: "bash", runtimeUid: "r", capacity: { runs: 1 } };

async function arrange(
  change: { deleted?: boolean; namespaceDeleted?: boolean; otherUid?: boolean; idle?: boolean } = {},
) {
  const clock = new VirtualClock();
  const api = new FakeApi();
  const client = createClient(memoryTransport(api, clock));
  // Finalizers keep deleted objects around.
  const finalizers = ["example.com/kept"];
  await client.of(namespaces).create({ metadata: { name: "n", finalizers } });
  const pod: Pod = { metadata: { uid: "uid", name: "p", namespace: "n", finalizers }, spec: { containers: [] } };
  const { uid = "" } = (await client.of(pods).create(pod)).metadata;
  if (change.deleted) await client.of(pods).delete({ name: "p", namespace: "n" });
  if (change.namespaceDeleted) await client.of(namespaces).delete({ name: "n" });

  const drains: number[] = [];
  const agent = {
    activeRuns: change.idle ? 0 : 1,
    mayNeedSaves: true,
    drain: async (ms: number) => {
      drains.push(ms);
      await new Promise<void>((resolve) => clock.after(Math.min(ms, 5000), resolve));
    },
  };
  const podUid = change.otherUid ? "another" : uid;
  const drain = createDrain({ client, clock, logger: silentLogger, self: { ...self, podUid } }, agent, drainMs);
  /** Returns the response and how long it took. */
  async function requestDrain(): Promise<{ response: string; ms: number }> {
    const startedAt = clock.monotonic();
    let response: string | undefined;
    void drain.request().then((text) => {
      response = text;
    });
    while (response === undefined) await clock.elapse(100);
    return { response, ms: clock.monotonic() - startedAt };
  }

  return { api, client, clock, drain, drains, requestDrain };
}

const readsOf = (api: FakeApi) => api.requests.filter(({ path }) => path.endsWith("/pods/p")).length;

test("a Pod that is being deleted drains for the remaining time", async () => {
  const { drain, drains, requestDrain } = await arrange({ deleted: true });
  expect(await requestDrain()).toMatchObject({ response: "drained" });
  expect(drains).toEqual([drainMs]);
  expect(drain.confirmed).toBe("deleted");
});

test("a Pod that is not being deleted is not drained, regardless of the caller", async () => {
  const { drain, drains, requestDrain } = await arrange();
  expect(await requestDrain()).toMatchObject({ response: "Pod p is not being deleted" });
  expect(drains).toEqual([]);
  expect(drain.confirmed).toBeUndefined();
});

test("a Pod that is not being deleted now can still drain later", async () => {
  const { client, drains, requestDrain } = await arrange();
  await requestDrain();
  await client.of(pods).delete({ name: "p", namespace: "n" });
  expect(await requestDrain()).toMatchObject({ response: "drained" });
  expect(drains).toEqual([drainMs]);
});

test("a Pod that was removed, or replaced under the same name, counts as deleted", async () => {
  const { drains, requestDrain } = await arrange({ otherUid: true });
  expect(await requestDrain()).toMatchObject({ response: "drained" });
  expect(drains).toEqual([drainMs]);
});

test("does not wait in a terminating namespace", async () => {
  const { drain, drains, requestDrain } = await arrange({ deleted: true, namespaceDeleted: true });
  expect((await requestDrain()).ms).toBeLessThan(1000);
  expect(drains).toEqual([0]);
  expect(drain.confirmed).toBe("namespace-deleted");
});

test("an agent that may not read its namespace drains as usual", async () => {
  const { api, drains, requestDrain } = await arrange({ deleted: true });
  api.before = ({ path }: ApiRequest) => {
    if (path.endsWith("/namespaces/n")) throw new TransportError("away");
  };

  await requestDrain();
  expect(drains).toEqual([drainMs]);
});

test.each(["Runs", "files"])("a Pod with %s waits for the API server, and subtracts that time", async (work) => {
  const { api, drains, requestDrain } = await arrange({ deleted: true, idle: work === "files" });
  let failures = 10;
  api.before = ({ path }: ApiRequest) => {
    if (path.endsWith("/pods/p") && failures-- > 0) throw new TransportError("away");
  };

  expect(await requestDrain()).toMatchObject({ response: "drained" });
  expect(drains[0]).toBeLessThanOrEqual(drainMs - 10_000);
  expect(drains[0]).toBeGreaterThan(drainMs - 12_000);
});

test("if the API server stays down, the Pod keeps running until the drain timeout", async () => {
  const { api, drain, drains, requestDrain } = await arrange({ deleted: true });
  api.before = () => {
    throw new TransportError("away");
  };

  const { response, ms } = await requestDrain();
  expect(response).toContain("not confirmed");
  expect(ms).toBeGreaterThan(drainMs - 3000);
  expect(ms).toBeLessThanOrEqual(drainMs);
  expect(drains).toEqual([]);
  expect(drain.confirmed).toBeUndefined();
});

test("an idle agent whose identity was deleted does not delay its Pod", async () => {
  const { api, drains, requestDrain } = await arrange({ deleted: true, idle: true });
  let reads = 0;
  api.before = () => {
    reads++;
    throw new StatusError(failure(401, "Unauthorized", "Unauthorized"));
  };

  expect((await requestDrain()).response).toContain("not confirmed");
  expect([reads, drains]).toEqual([1, []]);
});

test("concurrent callers share one drain", async () => {
  const { api, clock, drain, drains } = await arrange({ deleted: true });
  const before = readsOf(api);
  const requests = Promise.all([drain.request(), drain.request(), drain.request()]);
  await clock.elapse(10_000);
  expect(await requests).toEqual(["drained", "drained", "drained"]);
  expect(drains).toHaveLength(1);
  expect(readsOf(api) - before).toBe(1);
});
