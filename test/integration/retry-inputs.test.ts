/** Runs the example of a Retry with different inputs, with real programs and the commands that users type. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.apply("examples/retry-inputs/workflow.yaml");
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...args]);
const wider = ["--restart-successful", "--node-field-selector", "job=report"];

test("krt workflow retry --set rejects an invalid value, explains what is valid, and creates no action", async () => {
  await cluster.workflowFinished("regions");
  const rejected = await krt("retry", "regions", ...wider, "--set", "region=east");
  expect(rejected.code).toBe(1);
  expect(rejected.err).toContain('Workflow "regions" has no input "region". Available inputs: regions.');
  const everything = await krt("retry", "regions", "--restart-successful");
  expect(everything).toMatchObject({ code: 2, err: expect.stringContaining("requires --node-field-selector") });
  expect((await cluster.client.of(workflowActions).list({ namespace })).items).toEqual([]);
});

test("krt workflow retry --dry-run names the jobs or the rejection, and creates no action", async () => {
  await cluster.workflowFinished("regions");
  expect(await krt("retry", "regions", "--dry-run", ...wider, "--set", 'regions=["north","east"]')).toMatchObject({
    code: 0,
    out: "If you retry WorkflowRun regions, 2 jobs will run again (deploy.1 and report); no longer in the matrix: deploy.1\n",
  });
  expect(await krt("retry", "regions", "--dry-run", "--job", "absent")).toMatchObject({
    code: 1,
    err: expect.stringContaining("NothingToRetry"),
  });
  expect((await cluster.client.of(workflowActions).list({ namespace })).items).toEqual([]);
});

test("krt workflow retry --set runs only new matrix instances and the jobs that used the value", async () => {
  const before = await cluster.workflowFinished("regions");
  const retried = await krt("retry", "regions", ...wider, "--set", 'regions=["north","east"]');
  expect(retried).toMatchObject({
    code: 0,
    out: expect.stringContaining(
      "was restarted: 2 jobs will run again (deploy.1 and report); no longer in the matrix: deploy.1",
    ),
    err: "",
  });
  const after = await cluster.until(workflowRuns, "regions", ({ status }) => status?.phase === "Succeeded");
  expect(after.status).toMatchObject({
    attempt: 2,
    inputs: { regions: '["north","east"]' },
    jobs: {
      deploy: { former: [{ id: "deploy.1", matrix: { region: "south" } }] },
      "deploy.1": { matrix: { region: "east" }, attempt: 2 },
    },
  });
  expect(JSON.stringify(after.status?.jobs?.["deploy.0"])).toBe(JSON.stringify(before.status?.jobs?.["deploy.0"]));
  expect((await cluster.client.of(runs).list({ namespace })).items).toHaveLength(5);
});
