import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { batches, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { namespace, type SimulatedCluster } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";

const container = { name: "runtime", image: "bash:5", resources: { limits: { memory: "4Gi" } } };
const template = { spec: { containers: [container] } };
const fromZero = { template, autoscaling: { minReplicas: 0, maxReplicas: 10 } };
const steps = [{ run: "sim lasts 5000" }, { run: "sim lasts 1000" }];
const batch = { run: "true", completions: 1 };

const submit = (cluster: SimulatedCluster, job: JobSpec) =>
  cluster.user
    .of(workflowRuns)
    .create({ metadata: { name: "w", namespace }, spec: { jobs: { a: { "runs-on": "bash", ...job } } } });
const statusOf = (cluster: SimulatedCluster) => cluster.object(workflowRuns, "w")?.status;
const resourcesOf = (cluster: SimulatedCluster) => cluster.objects(runs).map(({ spec }) => spec.resources);

test.each([
  [2, "2.5Gi", 2],
  [8, "2.3Gi", 8],
  [4, "2Gi", 2],
])("%i Runs of %s run on %i Pods of 4Gi", async (count, memory, pods) => {
  using simulation = await createFaultFreeSimulation(fromZero, 1000);
  const spec = { runtime: "bash", source: { inline: "sim lasts 60000" }, resources: { requests: { memory } } };
  for (let n = 0; n < count; n++)
    await simulation.cluster.user.of(runs).create({ metadata: { name: `r${n}`, namespace }, spec });
  await simulation.elapse(10_000);
  expect(simulation.pods()).toHaveLength(pods);
  expect(simulation.cluster.objects(runs).map(({ status }) => status?.phase)).toEqual(Array(count).fill("Running"));
});

test("jobs whose memory does not fit on one Pod together take turns", async () => {
  using simulation = await createFaultFreeSimulation({ template }, 10);
  const resources = { requests: { memory: "${{ matrix.size }}Gi" } };
  await submit(simulation.cluster, { steps, resources, strategy: { matrix: { size: [2.3, 3] } } });
  await simulation.elapse(4000);
  expect(simulation.cluster.objects(runs).filter(({ status }) => status?.phase === "Running")).toHaveLength(1);
  await simulation.elapse(30_000);
  expect(statusOf(simulation.cluster)?.phase).toBe("Succeeded");
  expect(
    resourcesOf(simulation.cluster)
      .map((each) => each?.requests?.memory)
      .sort(),
  ).toEqual(["2.3Gi", "2.3Gi", "3Gi", "3Gi"]);
});

test.each([undefined, { memory: "1Gi" }])("a started job keeps the default requests %j", async (requests) => {
  using simulation = await createFaultFreeSimulation(
    { template, ...(requests && { defaultJobRequests: requests }) },
    10,
  );
  await simulation.elapse(1000);
  await submit(simulation.cluster, { steps });
  await simulation.elapse(3000);
  await simulation.cluster.user
    .of(runtimes)
    .patch({ name: "bash", namespace }, { spec: { defaultJobRequests: { memory: "3Gi" } } });
  await simulation.elapse(10_000);
  expect(resourcesOf(simulation.cluster).map((each) => each?.requests)).toEqual([requests, requests]);
});

test("a job's request overrides the default request, and raises the default limit", async () => {
  const defaults = { defaultJobRequests: { memory: "1Gi", runs: 2 }, defaultLimits: { memory: "1Gi" } };
  using simulation = await createFaultFreeSimulation({ template, ...defaults }, 10);
  await submit(simulation.cluster, { batch, resources: { requests: { memory: "2Gi" } } });
  await simulation.elapse(3000);
  expect(simulation.cluster.objects(batches)[0]?.spec.resources).toEqual({
    requests: { memory: "2Gi", runs: 2 },
    limits: { memory: String(2 ** 31) },
  });
});

test.each<JobSpec>([{ steps }, { batch }])(
  "an impossible request is reported by a pool without Pods: %j",
  async (job) => {
    using simulation = await createFaultFreeSimulation(fromZero, 60_000);
    await submit(simulation.cluster, { ...job, resources: { requests: { memory: "4.1Gi" } } });
    await simulation.elapse(3000);
    expect(JSON.stringify(statusOf(simulation.cluster)?.jobs?.a)).toContain(
      "the request for memory 4.1Gi can never fit, because a Pod of Runtime bash offers 4Gi",
    );
    expect(simulation.pods()).toEqual([]);
  },
);

test("a job with an impossible request times out", async () => {
  using simulation = await createFaultFreeSimulation({ template }, 10);
  await submit(simulation.cluster, { steps, timeout: "5s", resources: { requests: { gpu: 1 } } });
  await simulation.elapse(15_000);
  expect(statusOf(simulation.cluster)?.jobs?.a).toMatchObject({
    phase: "Failed",
    reason: "Timeout",
    message: expect.stringContaining("can never fit"),
  });
});

test.each<JobSpec>([{ steps }, { batch }])("a computed request that is invalid fails the job: %j", async (job) => {
  using simulation = await createFaultFreeSimulation({ template }, 10);
  await submit(simulation.cluster, { ...job, resources: { requests: { memory: "${{ run.attempt }}GB" } } });
  await simulation.elapse(3000);
  expect(statusOf(simulation.cluster)?.jobs?.a).toMatchObject({
    reason: "ExpressionFailed",
    message: expect.stringMatching(/resources.requests.memory.*1GB is not an amount of memory/),
  });
});
