/** A Retry with other inputs gives matrix instances other IDs. Each instance must still get its own logs and files. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { persistentWorkspaces, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { claim, defaultRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, defaultRuntime());
});
afterAll(() => cluster.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const finished = (name: string, attempt: number) =>
  cluster.until(workflowRuns, name, ({ status }) => status?.attempt === attempt && Boolean(status.completionTime));

const steps = [
  { name: "write", run: "echo ${{ matrix.region }} | tee region" },
  { name: "check", run: "false" },
];

/** Runs a matrix that fails. Then `north` is removed, `west` is added, `south` moves and runs again, and `east` only moves. */
async function renumber(name: string, work: Partial<JobSpec>): Promise<void> {
  const strategy = { "fail-fast": false, matrix: { region: "${{ fromJSON(inputs.regions) }}" } };
  await cluster.create(workflows, {
    metadata: { name, namespace },
    spec: {
      inputs: { regions: { default: '["north", "south", "east"]' } },
      jobs: { each: { ...(!work.uses && { "runs-on": "bash" }), strategy, ...work } },
    },
  });
  await cluster.create(workflowRuns, { metadata: { name, namespace }, spec: { workflowRef: { name } } });
  await cluster.workflowFinished(name);

  const retry = await krt("workflow", "retry", name, "--job", "each.1", "--set", 'regions=["east", "west", "south"]');
  expect(retry).toMatchObject({ code: 0 });
  await finished(name, 2);
}

test("the logs of an instance include all of its attempts, and no other instance", async () => {
  await renumber("logs", { steps });
  const logsOf = async (job: string) => (await krt("logs", "workflowrun/logs", "--job", job)).out.trim().split("\n");

  const east = ["each.0/write | east"];
  const west = ["each.1 (attempt 2)/write | west"];
  const south = ["each.2 (attempt 1)/write | south", "each.2 (attempt 2)/write | south"];
  expect(await logsOf("each.0")).toEqual(east);
  expect(await logsOf("each.1")).toEqual(west);
  expect(await logsOf("each.2")).toEqual(south);
  expect(await logsOf("each")).toEqual([...east, "each.0 (removed) (attempt 1)/write | north", ...west, ...south]);
});

test("two instances that were removed under the same ID have different names", async () => {
  await renumber("removed", { steps });
  await krt("workflow", "retry", "removed", "--set", 'regions=["centre"]', "--follow");

  const { out, err } = await krt("logs", "workflowrun/removed");
  expect(out).toContain("each.0 (removed) (attempt 1)/write | north\n");
  expect(out).toContain("each.0 (removed 2) (attempt 1)/write | east\n");
  expect(err).toBe("");
});

test("no Runs are reported as missing for an attempt in which no instance ran", async () => {
  await renumber("idle", { steps });
  for (const job of ["each.0", "each.1"]) await krt("workflow", "skip", "idle", "--job", job, "--follow");

  expect(await krt("logs", "workflowrun/idle")).toMatchObject({ code: 0, err: "" });
});

test("the steps of a called Workflow are reported once, and under the new ID of their caller", async () => {
  await cluster.create(workflows, {
    metadata: { name: "called", namespace },
    spec: { jobs: { inner: { "runs-on": "bash", steps: steps.slice(1) } } },
  });
  await renumber("calls", { uses: "called" });
  expect((await krt("workflow", "usage", "calls")).out).toMatch(/^each\.0\/inner +check .* calls-each-2-/m);

  const { out } = await krt("workflow", "retry", "calls", "--job", "each.1", "--follow");
  const reported = out.matchAll(/^(\S+)\/check Failed/gm);
  expect([...reported].map(([, path]) => path)).toEqual(["each.1/inner"]);
});

test("krt workflow usage lists steps under the new IDs", async () => {
  await renumber("usage", { steps: steps.slice(1) });

  const { out } = await krt("workflow", "usage", "usage");
  expect(out).toMatch(/^each\.0 +check .* usage-each-2-/m);
  expect(out).toMatch(/^each\.0 \(removed\) \(attempt 1\) +check .* usage-each-0-/m);
});

test("the attempt number of a Skip hides no log of another instance", async () => {
  await renumber("skip", { steps });
  // `west` moves away from each.1, where it has run in attempt 2. The Skip gives `east` that number under the same ID.
  await krt("workflow", "retry", "skip", "--job", "each.2", "--set", 'regions=["west", "east", "south"]', "--follow");
  await krt("workflow", "skip", "skip", "--job", "each.1", "--follow");
  await krt("workflow", "retry", "skip", "--job", "each.0", "--set", 'regions=["west", "south", "east"]', "--follow");

  const { out } = await krt("logs", "workflowrun/skip", "--job", "each.0");
  expect(out).toBe("each.0 (attempt 2)/write | west\neach.0 (attempt 5)/write | west\n");
});

test("--follow reports only the instances that run again", async () => {
  await renumber("follow", { steps });

  const set = ["--set", 'regions=["south", "east", "west"]'];
  const { out, err } = await krt("workflow", "retry", "follow", "--job", "each.2", ...set, "--follow");
  const reported = `${out}${err}`.matchAll(/^(each\.\d)\S* (?:Succeeded|Failed)/gm);
  expect(new Set([...reported].map(([, id]) => id))).toEqual(new Set(["each.0"]));
});

test("krt workflow exec opens the files of a moved instance, even after its Pod is replaced", async () => {
  await renumber("exec", { steps });

  const read = () => krt("workflow", "exec", "exec", "--job", "each.0", "--", "cat", "region");
  expect(await read()).toMatchObject({ code: 0, out: "east\n" });

  for (const { metadata } of await cluster.pods("bash")) await cluster.client.of(pods).delete(metadata);
  const workspaces = async () => (await cluster.client.of(persistentWorkspaces).list({ namespace })).items;
  await expect.poll(async () => (await workspaces()).filter(({ status }) => status?.phase === "Bound")).toEqual([]);
  expect(await read()).toMatchObject({ code: 0, out: "east\n" });
});

test("a moved instance does not continue in the files of another instance", async () => {
  await renumber("continue", { steps });

  const result = await krt(
    "workflow",
    "retry",
    "continue",
    "--node-field-selector",
    "name=each.0",
    "--from-failed-step",
  );
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining("its position in the matrix has changed") });
});

test("--failed-items starts a new Batch for an instance that an earlier Retry has moved", async () => {
  await renumber("items", { batch: { items: "a", run: "false" } });
  const before = await cluster.get(workflowRuns, "items");

  await krt("workflow", "retry", "items", "--node-field-selector", "name=each.0", "--failed-items");
  const after = await finished("items", 3);
  expect(after.status?.jobs?.["each.0"]?.batchName).not.toBe(before.status?.jobs?.["each.0"]?.batchName);
});
