import { afterAll, beforeAll, expect, test } from "vitest";
import { importGithub } from "#add-ons/github/testing/import-github.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { until } from "./support/until.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(secrets, {
    metadata: { name: "workflow-secrets", namespace },
    data: {
      TOKEN: btoa("correct-horse"),
      USER: btoa("admin"),
      LIST: btoa("ONE=1\nTWO=2"),
      LINES: btoa("first-line\nADDED=second-line"),
    },
  });
  await cluster.create(persistentVolumeClaims, claim);
  const { spec } = bashRuntime();
  await cluster.create(runtimes, { ...bashRuntime(), spec: { ...spec, secrets: ["workflow-secrets"] } });
  await cluster.create(runtimes, { ...bashRuntime({}, "plain"), spec: { ...spec, replicas: 0 } });
});
afterAll(() => cluster.stop());

let count = 0;
async function stepOf(step: object, runtime = "bash") {
  const name = `w${++count}`;
  const job = {
    "runs-on": runtime,
    env: { A: "${{ secrets.token }}" },
    steps: [{ name: "one", run: "true", ...step }],
  };
  await cluster.create(workflowRuns, workflowRun(name, { job }));
  const { status } = await until(
    cluster.client,
    workflowRuns,
    { name, namespace },
    (run) => !!run.status?.completionTime,
    60_000,
  );
  return status?.jobs?.job?.steps?.[0];
}

test("a secret reaches the script, and is in no object and no log", async () => {
  const step = await stepOf({ env: { B: "${{ env.a }}" }, run: 'C=${{ secrets.TOKEN }}; echo "$A ${#A} ${#B} ${#C}"' });
  expect(await cluster.logOf(step?.runName ?? "")).toMatchObject([{ message: "*** 13 13 13" }]);
  expect(JSON.stringify(await cluster.get(runs, step?.runName ?? ""))).not.toContain("horse");
});

test("a line break in a secret adds no variable, unless the script appends the secret as a list", async () => {
  const steps = [
    { run: 'echo "${{ secrets.LIST }}" >> "$KRUNTIME_ENV"' },
    { run: 'echo "KEY=${{ secrets.LINES }}" >> "$KRUNTIME_ENV"' },
    { if: "always()", run: 'test "$TWO,$ADDED" = 2, && ! grep -r second-line "${KRUNTIME_ENV%/*}/last-writer"' },
  ];
  await cluster.create(workflowRuns, workflowRun("lines", { a: { "runs-on": "bash", steps } }));
  expect((await cluster.workflowFinished("lines")).status?.jobs?.a?.steps).toMatchObject([
    { phase: "Succeeded" },
    { reason: "OutputsInvalid", message: expect.stringContaining("would add an entry") },
    { phase: "Succeeded" },
  ]);
});

test.each([
  [{ run: "echo ${{ secrets.OTHER }}" }, "bash", /OTHER/],
  [{}, "plain", /workflow-secrets/],
  [{ run: "echo ${{ toJSON(env) }}" }, "bash", /is a secret/],
  [{ env: { B: "Bearer ${{ env.A }}" } }, "bash", /is a secret/],
])("%j on %s fails, and reports why", async (step, runtime, message) => {
  expect(await stepOf(step, runtime)).toMatchObject({ phase: "Failed", message: expect.stringMatching(message) });
});

test.each([
  { if: "secrets.TOKEN" },
  { env: { B: "Bearer ${{ secrets.TOKEN }}" } },
  { run: "echo ${{ secrets.TOKEN || 'none' }}" },
  { run: "echo ${{ secrets[run.name] }}" },
])("%j is rejected", async (step) => {
  await expect(stepOf(step)).rejects.toThrow("Pass the secret unchanged");
});

test("a later step masks both a secret that it finds in a file and values from ::add-mask::", async () => {
  const steps = [
    { name: "one", run: 'echo "${{ secrets.TOKEN }} battery" > kept; echo ::add-mask::battery' },
    { name: "two", run: "cat kept; cat kept >&2; exit 1" },
  ];
  await cluster.create(workflowRuns, workflowRun("later", { job: { "runs-on": "bash", steps } }));
  const { status } = await cluster.workflowFinished("later");
  const log = await cluster.logOf(status?.jobs?.job?.steps?.[1]?.runName ?? "");
  expect(log).toMatchObject([{ message: "*** ***" }, { message: "*** ***" }]);
  expect(JSON.stringify(status)).not.toMatch(/horse|battery/);
});

test.each([
  ['echo "url=db://$(cat kept)" >> "$KRUNTIME_OUTPUTS"', { reason: "OutputsInvalid" }],
  ['echo "url=$(cat kept)" >> "$KRUNTIME_OUTPUTS"; exit 1', { phase: "Failed" }],
  ['touch "$KRUNTIME_ARTIFACTS_DIR/$(cat kept)"', { reason: "ArtifactInvalid" }],
  ['echo "a=battery-staple" >> "$KRUNTIME_OUTPUTS"', { reason: "OutputsInvalid" }],
  ['echo "a=admin" >> "$KRUNTIME_OUTPUTS"', { outputs: { a: "admin" } }],
])("after an earlier step has passed on a secret, %s ends with %j", async (run, expected) => {
  const name = `w${++count}`;
  const steps = [
    { name: "one", run: 'echo "${{ secrets.TOKEN }}" > kept; echo ::add-mask::battery-staple' },
    { name: "two", run },
  ];
  await cluster.create(workflowRuns, workflowRun(name, { job: { "runs-on": "bash", steps } }));
  const { status } = await cluster.workflowFinished(name);
  const step = status?.jobs?.job?.steps?.[1];
  expect(step).toMatchObject(expected);
  expect(JSON.stringify([status, await cluster.get(runs, step?.runName ?? "")])).not.toContain("horse");
});

test("GitHub steps can pass a secret from a file to each other, but not into the status", async () => {
  const { specs } = importGithub(`on: push
jobs:
  job:
    runs-on: bash
    outputs: {url: "\${{ steps.two.outputs.url }}"}
    steps:
      - run: echo "\${{ secrets.TOKEN }}" > kept
      - {id: two, run: 'echo "url=db://$(cat kept)" >> "$GITHUB_OUTPUT"'}
      - run: test "\${{ steps.two.outputs.url }}" = "db://$(cat kept)"`);
  for (const [name, spec] of Object.entries(specs))
    await cluster.create(workflows, { metadata: { name, namespace }, spec });
  await cluster.create(workflowRuns, {
    metadata: { name: "github", namespace },
    spec: { workflowRef: { name: "ci" } },
  });
  const { status } = await cluster.workflowFinished("github");
  expect(status?.jobs?.job?.steps?.slice(2)).toMatchObject([
    { phase: "Succeeded", outputs: { url: "db://***" } },
    { phase: "Succeeded" },
    { reason: "OutputsInvalid" },
  ]);
  expect(JSON.stringify(status)).not.toContain("horse");
});
