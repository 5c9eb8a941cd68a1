/** `status.waiting` is what kubectl, krt and the console show in their lists. */

import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { actions, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { displayRunPhase } from "#sdk/workflows/display-phase.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";

const template = { spec: { containers: [{ name: "runtime", image: "bash:5" }] } };
const steps = [{ run: "sim lasts 20000" }];
const tooLarge = { "runs-on": "bash", resources: { requests: { gpu: 1 } } };
const metadata = (name: string) => ({ name, namespace });

test.each<[string, JobSpec, RegExp]>([
  ["a step", { ...tooLarge, steps }, /^job a: the request for gpu 1 can never fit/],
  ["an Action", { ...tooLarge, steps: [{ uses: "work" }] }, /^job a: the request/],
  ["a matrix", { ...tooLarge, steps, strategy: { matrix: { n: [1, 2] } } }, /^job a\.0: the request/],
  ["a Batch", { ...tooLarge, batch: { run: "true", completions: 1 } }, /^job a: the request/],
  ["a called Workflow", { uses: "inner" }, /^job a: WorkflowRun \S+, job b: the request/],
])("a run reports the impossible request of %s until it fits", async (_, job, message) => {
  using simulation = await createFaultFreeSimulation({ template }, 10);
  const { cluster } = simulation;
  await cluster.user.of(actions).create({ metadata: metadata("work"), spec: { steps } });
  await cluster.user
    .of(workflows)
    .create({ metadata: metadata("inner"), spec: { jobs: { b: { ...tooLarge, steps } } } });
  await cluster.user.of(workflowRuns).create({ metadata: metadata("w"), spec: { jobs: { a: job } } });
  await simulation.elapse(5000);
  expect(cluster.object(workflowRuns, "w")?.status?.waiting).toEqual({
    reason: "RequestTooLarge",
    message: expect.stringMatching(message),
  });

  await cluster.user.of(runtimes).patch(metadata("bash"), { spec: { capacity: { resources: { gpu: 2 } } } });
  await simulation.elapse(10_000);
  expect(cluster.object(workflowRuns, "w")?.status?.waiting).toBeUndefined();
});

test("a run does not report jobs that wait for their turn", async () => {
  using simulation = await createFaultFreeSimulation({ template }, 10);
  const { cluster } = simulation;
  await simulation.elapse(1000);
  const job = { "runs-on": "bash", steps: [{ run: "sim lasts 60000" }], strategy: { matrix: { n: [1, 2, 3] } } };
  await cluster.user.of(workflowRuns).create({ metadata: metadata("w"), spec: { jobs: { a: job } } });
  await simulation.elapse(40_000);
  const status = cluster.object(workflowRuns, "w")?.status;
  expect(Object.values(status?.jobs ?? {}).map(({ reason }) => reason)).toContain("InsufficientCapacity");
  expect(status?.waiting).toBeUndefined();
});

const large = { spec: { containers: [{ name: "runtime", image: "bash:5", resources: { requests: { cpu: "1" } } }] } };

test.each<[string, JobSpec]>([
  ["a step", { "runs-on": "bash", steps }],
  ["a Batch", { "runs-on": "bash", batch: { run: "true", completions: 1 } }],
  ["a called Workflow", { uses: "inner" }],
])("%s reports why its Runtime has no Pod, and when waiting no longer helps", async (kind, job) => {
  using simulation = await createFaultFreeSimulation({ template: large }, 10, undefined, undefined, {
    cpu: 8,
    quota: 0,
  });
  const { cluster } = simulation;
  const inner = { jobs: { b: { "runs-on": "bash", steps } } };
  await cluster.user.of(workflows).create({ metadata: metadata("inner"), spec: inner });
  await cluster.user.of(workflowRuns).create({ metadata: metadata("w"), spec: { jobs: { a: job } } });
  for (const ms of [1000, 1000]) await simulation.submit(ms);
  const status = () => cluster.object(workflowRuns, "w")?.status;
  const runMessages = () => new Set(cluster.objects(runs).map((run) => run.status?.message));

  await simulation.elapse(30_000);
  expect([...runMessages()]).toEqual([expect.stringMatching(/^Runtime bash has no ready Pod yet: exceeded quota/)]);
  expect(displayRunPhase(status())).toBe(kind === "a called Workflow" ? "Running" : "Queued");

  await simulation.elapse(620_000);
  const required = /action required: Runtime bash cannot start a Pod: exceeded quota/;
  expect([...runMessages()]).toEqual([expect.stringMatching(required)]);
  expect(status()?.waiting?.message).toMatch(required);
  expect(displayRunPhase(status())).toBe("Stuck");

  const versions = () =>
    [...cluster.objects(runs), ...cluster.objects(workflowRuns)].map((one) => one.metadata.resourceVersion);
  const before = versions();
  await simulation.elapse(120_000);
  expect(versions()).toEqual(before);
});
