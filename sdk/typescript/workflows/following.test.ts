import { beforeEach, expect, test, vi } from "vitest";
import { workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import type { Transport } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { hasEarlierAttempts } from "./step-runs.ts";
import { StepStreams } from "./step-streams.ts";
import { readUsedRuns, UsedRunsWatch } from "./used-runs-watch.ts";

let fixture: ActionFixture;
let context: ClientContext;
let watch: UsedRunsWatch;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
  context = { client: fixture.plane.client, clock: fixture.plane.clock, random: seededRandom(1), namespace };
  watch = new UsedRunsWatch(context, () => {});
  const jobs = { a: job(["one", "two"]), b: job(["one"]) };
  await fixture.plane.create(workflows, { metadata: { name: "inner", namespace }, spec: { jobs } });
  await fixture.plane.create(workflows, {
    metadata: { name: "middle", namespace },
    spec: { jobs: { deep: { uses: "inner" } } },
  });
  await fixture.run("ci", { call: { uses: "middle" }, own: job(["one", "two"]) });
  watch.track(await fixture.target("ci"));
  await fixture.plane.elapse(5000);
  return () => {
    watch.stop();
    fixture.stop();
  };
});

test("descendant runs are watched and read consistently at every level", async () => {
  expect(watch.runs().size).toBe(2);
  expect(watch.runs()).toEqual(await readUsedRuns(await fixture.target("ci"), context));
});

test("shows jobs concurrently, including those of called Workflows, and each job's steps in order", async () => {
  await fixture.finish("ci", "own", "one");
  await fixture.plane.elapse(5000);
  const printed: string[] = [];
  const logs = Promise.withResolvers<void>();
  const streams = new StepStreams(({ path }) => {
    printed.push(path.join("/"));
    return logs.promise;
  }, context);
  streams.current(await fixture.target("ci"), watch.runs());
  expect(printed.splice(0).sort()).toEqual(["call/deep/a/one", "call/deep/b/one", "own/one"]);
  logs.resolve();
  await streams.ended();
  expect(printed).toEqual(["own/two"]);
});

test("a wide run opens only a few watches for its new Runs, and still shows every step", async () => {
  const n = Array.from({ length: 20 }, (_, index) => index);
  await fixture.run("wide", { a: job(["one"], { strategy: { matrix: { n } } }) });
  const justStarted = await fixture.target("wide");
  const { transport } = context.client;
  let watches = 0;
  const stream: Transport["stream"] = (request) => {
    watches++;
    return transport.stream(request);
  };

  const printed = new Set<string>();
  const client = createClient({ ...transport, stream });
  const streams = new StepStreams(async ({ job }) => void printed.add(job), { ...context, client });
  streams.current(justStarted, new Map());
  expect(watches).toBe(8);
  await fixture.plane.elapse(5000);
  streams.current(await fixture.target("wide"), new Map());
  await streams.ended();
  expect(printed.size).toBe(20);
});

test("only the first step of a job and its longer steps open a watch", async () => {
  const transport = { ...context.client.transport };
  const stream = vi.spyOn(transport, "stream");
  const client = createClient(transport);
  const printed: string[] = [];
  const streams = new StepStreams(async ({ path }) => void printed.push(path.join("/")), { ...context, client });
  await fixture.run("chain", { a: job(["one", "two", "three"]) });
  for (const step of ["one", "two"]) {
    streams.current(await fixture.target("chain"), new Map());
    await fixture.finish("chain", "a", step);
  }

  streams.current(await fixture.target("chain"), new Map());
  expect(stream).toHaveBeenCalledTimes(1);

  await fixture.plane.elapse(200);
  expect(stream).toHaveBeenCalledTimes(2);
  expect(printed).toEqual(["a/one", "a/two", "a/three"]);
});

test("attempts that were never observed are shown before the current attempt", async () => {
  await fixture.run("flaky", { a: job(["one"], { retry: { attempts: 3, backoff: "0s" } }) });
  for (let attempt = 1; attempt < 3; attempt++) {
    await fixture.plane.elapse(5000);
    await fixture.finish("flaky", "a", "one", "Failed");
  }

  await fixture.plane.elapse(5000);
  const printed: number[] = [];
  const streams = new StepStreams(async ({ attempt }) => void printed.push(attempt), context);
  streams.current(await fixture.target("flaky"), new Map());
  await fixture.plane.elapse(1000);
  await streams.ended();
  expect(printed).toEqual([1, 2, 3]);
});

test.each([
  [{}, false],
  [{ attempt: 2 }, true],
  [{ attempts: [] }, true],
  [{ former: [] }, true],
])("a job with %j has earlier attempts: %s", async (more, has) => {
  const jobs = { a: { phase: "Running" as const }, b: { phase: "Running" as const, ...more } };
  expect(hasEarlierAttempts({ ...(await fixture.target("ci")), status: { phase: "Running", jobs } })).toBe(has);
});
