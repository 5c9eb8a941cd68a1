import { expect, onTestFinished, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { createInformer } from "#kube/informer.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { isList } from "#kube/testing/faulty-server.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { sleep } from "#system/ports.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

/** Starts an informer whose lists take `listMs` of virtual time, and then fail if there is an `error`. */
function startSlowInformer(listMs: number, error?: Error) {
  const clock = new VirtualClock();
  const api = new FakeApi();
  api.before = async (request) => {
    if (!isList(request)) return;

    await sleep(clock, listMs);
    if (error !== undefined) throw error;
  };

  const client = createClient(memoryTransport(api, clock));
  const informer = createInformer(client, configMaps, { clock, random: seededRandom(1), logger: silentLogger });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  informer.start(stop.signal);
  return { clock, informer };
}

test("a list that takes almost the API server's default limit finishes at the first attempt", async () => {
  const { clock, informer } = startSlowInformer(59_000);

  await clock.elapse(60_000);

  expect(informer.synced()).toBe(true);
  expect(informer.stats().lists).toBe(1);
});

test("an even slower list gets more time at each attempt", async () => {
  const { clock, informer } = startSlowInformer(200_000);

  await clock.elapse(540_000);

  expect(informer.synced()).toBe(true);
  expect(informer.stats().lists).toBe(3);
});

test.each([
  ["the client", 3_600_000, undefined, 80_000],
  ["the server", 60_000, new StatusError(failure(504, "Timeout", "on purpose")), 70_000],
])("a slow list that %s gives up is not repeated at once", async (_, listMs, error, elapsedMs) => {
  const { clock, informer } = startSlowInformer(listMs, error);

  await clock.elapse(elapsedMs);

  expect(informer.stats()).toMatchObject({ lists: 1, failures: 1 });
});
