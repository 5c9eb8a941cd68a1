import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { batches, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { calmWorld } from "./calm-world.ts";
import { namespace, type World } from "./world.ts";

const container = { name: "runtime", image: "bash:5", resources: { limits: { memory: "4Gi" } } };
const template = { spec: { containers: [container] } };
const fromZero = { template, autoscaling: { minReplicas: 0, maxReplicas: 10 } };
const steps = [{ run: "sim lasts 5000" }, { run: "sim lasts 1000" }];
const batch = { run: "true", completions: 1 };

const submit = (world: World, job: JobSpec) =>
  world.user
    .of(workflowRuns)
    .create({ metadata: { name: "w", namespace }, spec: { jobs: { a: { "runs-on": "bash", ...job } } } });
const statusOf = (world: World) => world.object(workflowRuns, "w")?.status;
const resourcesOf = (world: World) => world.objects(runs).map(({ spec }) => spec.resources);

test.each([
  [2, "2.5Gi", 2],
  [8, "2.3Gi", 8],
  [4, "2Gi", 2],
])("%i Runs of %s run on %i Pods of 4Gi", async (count, memory, pods) => {
  using calm = await calmWorld(fromZero, 1000);
  const spec = { runtime: "bash", source: { inline: "sim lasts 60000" }, resources: { requests: { memory } } };
  for (let n = 0; n < count; n++)
    await calm.world.user.of(runs).create({ metadata: { name: `r${n}`, namespace }, spec });
  await calm.elapse(10_000);
  expect(calm.pods()).toHaveLength(pods);
  expect(calm.world.objects(runs).map(({ status }) => status?.phase)).toEqual(Array(count).fill("Running"));
});

test("jobs whose memory does not fit on one Pod together take turns", async () => {
  using calm = await calmWorld({ template }, 10);
  const resources = { requests: { memory: "${{ matrix.size }}Gi" } };
  await submit(calm.world, { steps, resources, strategy: { matrix: { size: [2.3, 3] } } });
  await calm.elapse(4000);
  expect(calm.world.objects(runs).filter(({ status }) => status?.phase === "Running")).toHaveLength(1);
  await calm.elapse(30_000);
  expect(statusOf(calm.world)?.phase).toBe("Succeeded");
  expect(
    resourcesOf(calm.world)
      .map((each) => each?.requests?.memory)
      .sort(),
  ).toEqual(["2.3Gi", "2.3Gi", "3Gi", "3Gi"]);
});

test.each([undefined, { memory: "1Gi" }])("a started job keeps the default requests %j", async (requests) => {
  using calm = await calmWorld({ template, ...(requests && { defaultJobRequests: requests }) }, 10);
  await calm.elapse(1000);
  await submit(calm.world, { steps });
  await calm.elapse(3000);
  await calm.world.user
    .of(runtimes)
    .patch({ name: "bash", namespace }, { spec: { defaultJobRequests: { memory: "3Gi" } } });
  await calm.elapse(10_000);
  expect(resourcesOf(calm.world).map((each) => each?.requests)).toEqual([requests, requests]);
});

test("a job's request overrides the default request, and raises the default limit", async () => {
  const defaults = { defaultJobRequests: { memory: "1Gi", runs: 2 }, defaultLimits: { memory: "1Gi" } };
  using calm = await calmWorld({ template, ...defaults }, 10);
  await submit(calm.world, { batch, resources: { requests: { memory: "2Gi" } } });
  await calm.elapse(3000);
  expect(calm.world.objects(batches)[0]?.spec.resources).toEqual({
    requests: { memory: "2Gi", runs: 2 },
    limits: { memory: String(2 ** 31) },
  });
});

test.each<JobSpec>([{ steps }, { batch }])(
  "an impossible request is reported by a pool without Pods: %j",
  async (job) => {
    using calm = await calmWorld(fromZero, 60_000);
    await submit(calm.world, { ...job, resources: { requests: { memory: "4.1Gi" } } });
    await calm.elapse(3000);
    expect(JSON.stringify(statusOf(calm.world)?.jobs?.a)).toContain(
      "the request for memory 4.1Gi can never fit, because a Pod of Runtime bash offers 4Gi",
    );
    expect(calm.pods()).toEqual([]);
  },
);

test("a job with an impossible request times out", async () => {
  using calm = await calmWorld({ template }, 10);
  await submit(calm.world, { steps, timeout: "5s", resources: { requests: { gpu: 1 } } });
  await calm.elapse(15_000);
  expect(statusOf(calm.world)?.jobs?.a).toMatchObject({
    phase: "Failed",
    reason: "Timeout",
    message: expect.stringContaining("can never fit"),
  });
});

test.each<JobSpec>([{ steps }, { batch }])("a computed request that is invalid fails the job: %j", async (job) => {
  using calm = await calmWorld({ template }, 10);
  await submit(calm.world, { ...job, resources: { requests: { memory: "${{ run.attempt }}GB" } } });
  await calm.elapse(3000);
  expect(statusOf(calm.world)?.jobs?.a).toMatchObject({
    reason: "ExpressionFailed",
    message: expect.stringMatching(/resources.requests.memory.*1GB is not an amount of memory/),
  });
});
