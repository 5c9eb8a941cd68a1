/** A job on a larger Pod keeps what other jobs have: its place at a gate, moves, retries and Retry from the failed step. */
import { expect, test } from "vitest";
import { persistentWorkspaces, runs, workflowRuns, workflows } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { namespace } from "./cluster.ts";
import { millicoresOf } from "./limited-cluster.ts";
import { createSavingSimulation, gate, minute, read, write } from "./saving-cluster.ts";

const templateOf = (image: string) => ({
  spec: { containers: [{ name: "runtime", image, resources: { requests: { cpu: "100m" } } }] },
});
const pool = {
  template: templateOf("bash:5"),
  capacity: { resources: { runs: 4 } },
  replicas: 1,
  autoscaling: { maxReplicas: 64, maxResources: { cpu: 8 } },
};
const large = { resources: { requests: { cpu: 1 } } };
const longJob = { "runs-on": "bash", steps: [{ name: "other", run: `sim lasts ${10 * minute}` }], ...large };

type Simulation = Awaited<ReturnType<typeof createSavingSimulation>>;

const createPool = (spec: object = {}) => createSavingSimulation({ ...pool, ...spec }, 2000, undefined, 3600);
const largePods = (simulation: Simulation) => simulation.pods().filter((pod) => millicoresOf(pod) === 1000);

const startLongJob = ({ cluster }: Simulation) =>
  cluster.user.of(workflowRuns).create({ metadata: { name: "long", namespace }, spec: { jobs: { a: longJob } } });

async function execInWorkspace(simulation: Simulation): Promise<void> {
  const workspace = { name: simulation.workspace()?.metadata.name ?? "" };
  const spec = { runtime: "bash", workspace, source: { inline: "sim lasts 1000" } };
  await simulation.cluster.user.of(runs).create({ metadata: { name: "exec", namespace }, spec });
  await simulation.until(() => simulation.cluster.object(runs, "exec")?.status?.phase === "Succeeded");
}

async function restartScheduler({ cluster, elapse }: Simulation): Promise<void> {
  for (const proc of [...cluster.processes]) if (proc.kind === "scheduler") proc.end();
  await elapse(30_000);
}

test.each([
  ["exec", execInWorkspace],
  ["a restart of the scheduler", restartScheduler],
])("a job keeps its larger Pod at a gate after %s", async (_, interrupt) => {
  using simulation = await createPool();
  await simulation.start([write, gate, read], large);
  await simulation.elapse(10_000);
  await interrupt(simulation);
  await startLongJob(simulation);
  await simulation.elapse(10_000);

  await simulation.act("Resume");
  await simulation.elapse(5000);
  expect(simulation.job()?.phase).toBe("Succeeded");
  expect(simulation.started).toContain("other");
});

test("the next job can use the larger Pod of a workspace that was orphaned at a gate", async () => {
  using simulation = await createPool({ saveWorkspaces: false });
  await simulation.start([write, gate, read], large);
  await simulation.elapse(10_000);
  const workspace = { name: simulation.workspace()?.metadata.name ?? "", namespace };
  await simulation.cluster.user.of(persistentWorkspaces).patch(workspace, { metadata: { ownerReferences: null } });

  await startLongJob(simulation);
  await simulation.elapse(10_000);
  expect(simulation.started).toContain("other");
});

test("a job that was saved at its gate continues on a new larger Pod", async () => {
  using simulation = await createPool();
  await simulation.start([write, gate, read], large);
  await simulation.elapse(20 * minute);
  expect(largePods(simulation)).toEqual([]);

  await simulation.act("Resume");
  await simulation.expectToContinue();
  expect(largePods(simulation)).toHaveLength(1);
});

test.each<[string, (simulation: Simulation) => Promise<unknown>]>([
  ["its Pod is deleted", (simulation) => simulation.deletePods()],
  ["a rollout has waited long enough", (simulation) => simulation.change({ template: templateOf("bash:6") })],
])("a job moves to another larger Pod when %s", async (_, disrupt) => {
  using simulation = await createPool({ drain: { timeout: "10s" }, rollout: { waitTimeout: "30s" } });
  await simulation.start([write, gate, read], large);
  await simulation.elapse(5000);
  await disrupt(simulation);
  await simulation.elapse(minute);

  await simulation.act("Resume");
  await simulation.expectToContinue();
  const lastRun = simulation.cluster.objects(runs).find(({ metadata }) => metadata.name.includes("read"));
  expect(simulation.job()?.moves).toHaveLength(1);
  expect(largePods(simulation).map(({ metadata }) => metadata.name)).toEqual([lastRun?.status?.assignedPod]);
});

test("a job whose larger Pod is lost retries on a new one", async () => {
  using simulation = await createPool();
  await simulation.start([{ name: "work", run: "sim lasts 20000" }], { ...large, retry: { attempts: 2 } });
  const [lost] = largePods(simulation);
  await simulation.cluster.user.of(pods).delete(lost?.metadata ?? { name: "" }, { gracePeriodSeconds: 0 });

  expect(await simulation.ended()).toMatchObject({ phase: "Succeeded", attempt: 2 });
  expect(largePods(simulation)).toHaveLength(1);
});

test("a job of a called Workflow gets a larger Pod", async () => {
  using simulation = await createPool();
  const { user } = simulation.cluster;
  const jobs = { train: { "runs-on": "bash", steps: [write], ...large } };
  await user.of(workflows).create({ metadata: { name: "train", namespace }, spec: { jobs } });
  await user
    .of(workflowRuns)
    .create({ metadata: { name: "ci", namespace }, spec: { jobs: { build: { uses: "train" } } } });

  expect(await simulation.ended()).toMatchObject({ phase: "Succeeded" });
  expect(simulation.cluster.objects(runs).map(({ status }) => status?.assignedPod)).toEqual(
    largePods(simulation).map(({ metadata }) => metadata.name),
  );
});
