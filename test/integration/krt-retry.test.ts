import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtHere } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtHere(cluster.cluster.kubeconfig, args);
const statusOf = async (name: string) => (await cluster.client.of(workflowRuns).get({ namespace, name })).status;
const untilPhase = (name: string, phase: string) => expect.poll(async () => (await statusOf(name))?.phase).toBe(phase);

test("explain shows every phase of a run that was stopped and retried, with its time", async () => {
  const jobs = { a: { "runs-on": "bash", steps: [{ run: "sleep 600" }] } };
  await cluster.create(workflowRuns, workflowRun("long", jobs));
  await untilPhase("long", "Running");
  await krt("workflow", "stop", "long");
  await untilPhase("long", "Failed");
  await krt("workflow", "retry", "long");
  const { out } = await krt("explain", "wfr", "long");
  expect(out).toContain("Statechart workflow-run: Pending -> Running -> Stopping -> Failed -> [Running]");
  const rows = [...out.matchAll(/^ {2}\d{4}-\d\d-\d\d [\d:.]+ +(\w+) +(\S+)/gm)];
  expect(rows.map(([, phase, event]) => `${phase} ${event}`)).toEqual([
    "Pending (created)",
    "Running START",
    "Stopping STOP",
    "Failed JOBS_ENDED",
    "Running RETRY",
  ]);
  await krt("workflow", "terminate", "long");
});

test("retry reruns a job, a matrix instance or all jobs of a run that succeeded", async () => {
  // A gate with a duration needs no process.
  const job = { "runs-on": "bash", steps: [{ suspend: { duration: "1ms" } }] };
  const matrix = { ...job, needs: ["build"], strategy: { matrix: { n: [1, 2] } } };
  await cluster.create(
    workflowRuns,
    workflowRun("ci", { build: job, lint: job, test: matrix, ship: { ...job, needs: ["test"] } }),
  );
  await untilPhase("ci", "Succeeded");
  async function rerunBy(...flags: string[]): Promise<string[]> {
    const before = (await statusOf("ci"))?.jobs;
    expect(await krt("workflow", "retry", "ci", ...flags)).toMatchObject({ code: 0 });
    await untilPhase("ci", "Succeeded");
    const after = (await statusOf("ci"))?.jobs;
    return ["build", "lint", "test.0", "test.1", "ship"].filter(
      (id) => after?.[id]?.startTime !== before?.[id]?.startTime,
    );
  }
  expect(await rerunBy("--job", "build")).toEqual(["build", "test.0", "test.1", "ship"]);
  expect(await rerunBy("--job", "test")).toEqual(["test.0", "test.1", "ship"]);
  expect(await rerunBy("--job", "test.1")).toEqual(["test.1", "ship"]);
  expect(await rerunBy("--all-jobs")).toEqual(["build", "lint", "test.0", "test.1", "ship"]);
  expect(await krt("workflow", "retry", "ci", "--job", "build,type=Job")).toMatchObject({
    code: 1,
    err: expect.stringContaining("matches no job"),
  });
});

test.each([
  [["--job", "a", "--job", "b"], "Specify --job only once"],
  [["--job", ""], "Specify the ID of a job"],
  [["--job", "a", "--all-jobs"], "cannot be combined"],
  [["--all-jobs", "--node-field-selector", "job=a"], "cannot be combined"],
])("retry rejects the options %j", async (flags, message) => {
  expect(await krt("workflow", "retry", "ci", ...flags)).toMatchObject({
    code: 2,
    err: expect.stringContaining(message),
  });
});
