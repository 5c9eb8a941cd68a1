import { expect, onTestFinished, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { runtime } from "#test/support/large-workflows.ts";
import { workflowErrors } from "#workflows/compile/workflow.ts";
import { bytesOf, maxStoredBytes } from "#workflows/runs/status-budget.ts";
import { createWorkflowRunController } from "../index.ts";
import { writeStatus } from "./write.ts";

const metadata = { name: "large", namespace: "default" };
const range = (length: number) => Array.from({ length }, (_, index) => index);
const plain = (steps: number): JobSpec => ({
  "runs-on": "bash",
  steps: range(steps).map((n) => ({ name: `s${n}`, run: "true" })),
});
const matrix = (n: number | string, steps: number): JobSpec => ({
  ...plain(steps),
  strategy: { matrix: { n: typeof n === "string" ? n : range(n) } },
});

async function create(spec: WorkflowRun["spec"] = { jobs: { a: plain(1) } }) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  await plane.create(runtimes, runtime);
  const stored = async () => (await createSummaryClient(plane.client.transport).of(workflowRuns).get(metadata)).status;
  return {
    plane,
    run: await plane.create(workflowRuns, { metadata, spec }),
    stored,
    loaded: async () => (await plane.find(workflowRuns, "large"))?.status,
    async start(): Promise<void> {
      await plane.start((deps, informers) => [
        createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 60 }),
      ]);
      await plane.until(async () => (await stored())?.phase !== "Pending");
    },
  };
}

test.each([
  ["250 instances of 11 steps", false, { a: matrix(250, 11) }, 251],
  ["256 instances of 12 steps", true, { a: matrix(256, 12) }, 257],
  ["256 instances of 128 steps", true, { a: matrix(256, 128) }, 257],
  ["two matrices of 256 instances", true, { a: matrix(256, 1), b: matrix(256, 1) }, 514],
  ["64 jobs of 64 steps", true, Object.fromEntries(range(64).map((n) => [`j${n}`, plain(64)])), 64],
])("%s start (with pages: %s)", async (_, hasPages, jobs, count) => {
  const t = await create({ jobs, parallelism: 2 });
  await t.start();
  const stored = await t.stored();
  const loaded = await t.loaded();
  expect(Object.values(loaded?.jobs ?? {}).filter(({ phase }) => phase !== "Failed")).toHaveLength(count);
  if (hasPages) expect(bytesOf(stored)).toBeLessThan(40 * 1024);
  else expect(stored).toEqual(loaded);
});

test("too many steps are reported as soon as their number is known", async () => {
  const message = expect.stringContaining("40448 steps in total, but the limit is 40000");
  const a = matrix(256, 128);
  expect(workflowErrors({ jobs: { a, b: matrix(256, 30) } })).toMatchObject([{ message }]);

  const list = JSON.stringify(range(256));
  const byInput = await create({ workflowRef: { name: "large" }, inputs: { list } });
  const spec = { inputs: { list: {} }, jobs: { a, b: matrix("${{ fromJSON(inputs.list) }}", 30) } };
  await byInput.plane.create(workflows, { metadata, spec });
  await byInput.start();
  expect(await byInput.loaded()).toMatchObject({ phase: "Failed", message });
  expect((await byInput.plane.client.of(runs).list()).items).toEqual([]);

  const first = { "runs-on": "bash", steps: [{ if: "false", run: "true" }], outputs: { list } };
  const b = { ...matrix("${{ fromJSON(needs.first.outputs.list) }}", 30), needs: ["first"] };
  const byOutput = await create({ jobs: { first, b, a: { ...a, needs: ["b"] } } });
  await byOutput.start();
  await byOutput.plane.until(async () => (await byOutput.stored())?.phase === "Failed");
  expect((await byOutput.loaded())?.jobs?.b).toMatchObject({ reason: "StatusTooLarge" });
});

const artifact = (run: number, name: string) =>
  ({
    name,
    driver: "Filesystem",
    type: "File",
    location: {
      filesystem: { path: `runs/00000000-0000-4000-8000-${String(run).padStart(12, "0")}/artifacts/${name}` },
    },
    sizeBytes: 1,
    digest: `sha256:${"0".repeat(64)}`,
  }) as const;

const finished = (n: number): JobStatus => ({
  phase: "Succeeded",
  matrix: { n },
  outputs: { text: '語"<'.repeat(1000) },
  artifacts: Object.fromEntries(range(16).map((index) => [`a${index}`, artifact(n, `a${index}`)])),
});

test("outputs and artifacts move to a few pages when they outgrow the status", async () => {
  const t = await create();
  let { run } = t;
  const instances = range(256).map((n) => [`a.${n}`, finished(n)] as const);
  for (const count of [10, ...range(40).map((n) => 100 + 4 * n)]) {
    const jobs = { ...Object.fromEntries(instances.slice(0, count)), ...run.status?.jobs };
    run = await writeStatus(t.plane.client, run, { phase: "Running", jobs });
    if (count > 120) expect(bytesOf(await t.stored())).toBeLessThan(40 * 1024);
  }

  const status = { phase: "Succeeded", jobs: Object.fromEntries(instances) } as const;
  await writeStatus(t.plane.client, run, status);
  const stored = await t.stored();
  expect((await t.loaded())?.jobs).toEqual(status.jobs);
  expect(stored?.jobDetails?.pages.length).toBeLessThan(24);
  expect(bytesOf(stored)).toBeLessThan(maxStoredBytes);
  expect(Object.values(stored?.jobs ?? {}).filter(({ artifacts }) => artifacts?.a0)).toHaveLength(256);

  // Readers do not use a page that was replaced.
  const page = { ...metadata, name: stored?.jobDetails?.pages[0] ?? "" };
  await t.plane.client.of(controllerRevisions).delete(page);
  await t.plane.client.of(controllerRevisions).create({ metadata: page, revision: 1, data: { changes: "[]" } });
  expect(await t.loaded()).toEqual(stored);
});
