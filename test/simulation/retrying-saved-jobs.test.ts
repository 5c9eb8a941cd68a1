/** Retries from the failed step of jobs that ended while their files were in the store, in virtual time. */
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { persistentWorkspaces, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { cluster, gate, minute, read, write } from "./saving-cluster.ts";
import { SimArchive } from "./sim-archive.ts";
import { namespace } from "./world.ts";

type Cluster = Awaited<ReturnType<typeof cluster>>;

const metadata = { name: "ci", namespace };
const lastStep = { name: "read", run: read.run };
const gated: JobSpec = { "runs-on": "bash", steps: [write, gate, lastStep] };
const fromFailedStep = { retry: { fromFailedStep: true } };

const jobsWithSteps = ({ world }: Cluster): JobStatus[] =>
  world
    .objects(workflowRuns)
    .flatMap(({ status }) => Object.values(status?.jobs ?? {}))
    .filter(({ steps }) => steps !== undefined);

const phaseOfRun = ({ world }: Cluster) => world.object(workflowRuns, "ci")?.status?.phase;

/** Runs a job until its files are saved at the gate, and stops its run. The job can call the Workflow `gated`. */
async function stopWhileSaved(calm: Cluster, build: JobSpec): Promise<string> {
  const { world } = calm;
  await world.user.of(workflows).create({ metadata: { name: "gated", namespace }, spec: { jobs: { gated } } });
  const run = await world.user.of(workflowRuns).create({ metadata, spec: { jobs: { build } } });
  await calm.elapse(10_000);
  await calm.deletePods();
  await calm.until(() => world.objects(persistentWorkspaces).length === 0);
  expect(jobsWithSteps(calm).filter(({ savedFiles }) => savedFiles === undefined)).toEqual([]);
  await calm.act("Stop");
  await calm.until(() => hasEnded(phaseOfRun(calm)));
  return run.metadata.uid;
}

test.each<[string, JobSpec, string[]]>([
  ["a matrix", { ...gated, strategy: { matrix: { n: [1, 2] } } }, ["write", "write", "read", "read"]],
  ["a called Workflow", { uses: "gated" }, ["write", "read"]],
])("the saved jobs of %s continue from their failed steps", async (_, build, started) => {
  using calm = await cluster({ capacity: { resources: { runs: 2 } } });
  await stopWhileSaved(calm, build);
  await calm.sweep();
  await calm.act("Retry", fromFailedStep);
  await calm.elapse(10_000);
  const name = calm.job()?.workflowRunName ?? "ci";
  await calm.act("Resume", { workflowRef: { name } });
  await calm.until(() => phaseOfRun(calm) === "Succeeded");
  expect(calm.started).toEqual(started);
  for (const job of jobsWithSteps(calm)) expect(job.steps?.at(-1)?.outputs).toEqual({ color: "green" });
});

test.each(["a Pod", "the store"])("a job that times out while it waits for %s can continue", async (cause) => {
  const workspaceTtlSeconds = 3600;
  using calm = await cluster({}, 10, undefined, workspaceTtlSeconds);
  await calm.start([write, gate, lastStep], { timeout: "2m" });
  await calm.deletePods();
  await calm.until(() => calm.job()?.savedFiles && calm.workspace() === undefined);
  if (cause === "a Pod") await calm.change({ replicas: 0 });
  else calm.node.breakStore(3 * minute);
  await calm.elapse(1000);
  await calm.act("Resume");
  expect(await calm.ended()).toMatchObject({ phase: "Failed", reason: "Timeout" });
  await calm.change({ replicas: 1 });
  await calm.elapse(5 * minute);
  await calm.sweep();
  await calm.act("Retry", fromFailedStep);
  await calm.until(() => calm.job()?.attempt === 2);
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded", steps: [{}, {}, { outputs: { color: "green" } }] });
  expect(calm.started).toEqual(["write", "read"]);
});

test.each<[string, JobSpec]>([
  ["a job", gated],
  ["a job of a called Workflow", { uses: "gated" }],
])("%s cannot continue from the archive, which does not keep its saved files", async (_, build) => {
  using calm = await cluster({}, 10, new SimArchive());
  const { world } = calm;
  const uid = await stopWhileSaved(calm, build);
  await calm.until(() => world.objects(workflowRuns).length === 0, 1000);
  await calm.sweep();
  expect(await calm.store.list()).toEqual([]);
  const retry = await calm.act("Retry", { ...fromFailedStep, workflowRef: { name: "ci", uid } });
  await calm.elapse(3000);
  expect(world.object(workflowActions, retry.metadata.name)?.status).toMatchObject({
    reason: "CannotContinueJob",
    message: expect.stringContaining("its workspace no longer exists"),
  });
});
