import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { actions, persistentWorkspaces, runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { namespace } from "./cluster.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { placementRules } from "./guarantees/placement.ts";
import { timeoutRules } from "./guarantees/timeouts.ts";
import { RandomStream } from "./random-stream.ts";

const script = (seconds: number) => ({ run: `sim lasts ${seconds * 1000}` });
const job = (...seconds: number[]): JobSpec => ({ "runs-on": "bash", steps: seconds.map(script) });
const times = (count: number, spec: JobSpec): JobSpec => ({
  ...spec,
  strategy: { matrix: { n: Array.from({ length: count }, (_, n) => n) } },
});
const pool = (replicas: number, runs: number) => ({ replicas, capacity: { resources: { runs, memory: "4Gi" } } });
const needing = (memory: string, spec: JobSpec): JobSpec => ({ ...spec, resources: { requests: { memory } } });

async function createSimulation(runtime: Partial<RuntimeSpec>, podStartMs = 10) {
  const simulation = await createFaultFreeSimulation(runtime, podStartMs);
  const { cluster } = simulation;
  /** The job of each step, in the order in which the steps started. */
  const started: (string | undefined)[] = [];
  cluster.addRules(placementRules(cluster), timeoutRules(cluster), {
    start: ({ request }) => void started.push(cluster.runOf(request.runUid)?.metadata.labels?.[labels.job]),
  });
  await simulation.elapse(1000);
  return {
    ...simulation,
    started,
    async start(name: string, jobs: Record<string, JobSpec>): Promise<void> {
      await cluster.user.of(workflowRuns).create({ metadata: { name, namespace }, spec: { jobs } });
      await simulation.elapse(2000);
    },
    requestAction: (action: string, name: string) =>
      cluster.user
        .of(workflowActions)
        .create({ metadata: { name: action.toLowerCase(), namespace }, spec: { action, workflowRef: { name } } }),
    status: (name: string) => cluster.object(workflowRuns, name)?.status,
    busyPods: () =>
      cluster.objects(runs).flatMap(({ status }) => (status?.phase === "Running" ? [status.assignedPod] : [])),
  };
}

test("jobs fill every slot", async () => {
  using simulation = await createSimulation(pool(6, 2));
  await simulation.start("ci", { a: times(12, job(60)) });
  expect(simulation.busyPods()).toHaveLength(12);
});

test("jobs that request no memory spread over an autoscaled pool", async () => {
  using simulation = await createSimulation({ autoscaling: { minReplicas: 4, maxReplicas: 4 } });
  await simulation.start("ci", { a: times(4, job(60)) });
  expect(new Set(simulation.busyPods()).size).toBe(4);
});

test("a pool shrinks while it runs one job after another", async () => {
  using simulation = await createSimulation({ autoscaling: { minReplicas: 0, maxReplicas: 4, idleTimeout: "10s" } });
  await simulation.start("burst", { a: times(8, job(1)) });
  expect(simulation.pods()).toHaveLength(4);
  for (let n = 0; n < 15; n++) await simulation.start(`quiet-${n}`, { a: job(1) });
  expect(simulation.pods()).toHaveLength(1);
});

test.each([1, 2, 3])("jobs of mixed sizes start promptly, and never wait between steps (seed %i)", async (seed) => {
  using simulation = await createSimulation(pool(3, 3));
  const random = new RandomStream(seed, "jobs");
  const randomJob = () =>
    needing(random.pick(["0", "1Gi", "2.5Gi"]), job(random.pick([1, 20]), random.pick([1, 60]), random.pick([1, 7])));
  const names = ["a", "b", "c", "d", "e"];
  for (const name of names) await simulation.start(name, { x: randomJob(), y: times(3, randomJob()) });
  await simulation.elapse(600_000);
  expect(names.map((name) => simulation.status(name)?.phase)).toEqual(names.map(() => "Succeeded"));
  for (const { steps = [] } of names.flatMap((name) => Object.values(simulation.status(name)?.jobs ?? {}))) {
    const delayed = steps.filter(
      (step, index) => Date.parse(step.startTime ?? "") > Date.parse(steps[index - 1]?.completionTime ?? "") + 900,
    );
    expect(delayed).toEqual([]);
  }
});

test("a job that waits beside a free slot reports the lack of memory", async () => {
  using simulation = await createSimulation(pool(1, 2));
  await simulation.start("first", { a: needing("3Gi", job(60)) });
  await simulation.start("second", { b: needing("3Gi", job(60)) });
  expect(simulation.status("second")?.jobs?.b?.message).toContain("1 without enough unrequested memory");
});

test("a small job is not held back by the many large jobs of its run", async () => {
  using simulation = await createSimulation(pool(1, 2));
  await simulation.start("ci", { large: times(70, needing("3Gi", job(60))), small: job(1) });
  await simulation.elapse(3000);
  expect(simulation.status("ci")?.jobs?.small?.phase).toBe("Succeeded");
});

test("a job gives up its slot at a gate, and gets it back before the waiting jobs", async () => {
  using simulation = await createSimulation(pool(1, 1));
  await simulation.start("gated", { a: { ...job(), steps: [script(1), { suspend: {} }, script(1)] } });
  await simulation.start("second", { b: job(5, 5) });
  await simulation.start("third", { c: job(1) });
  await simulation.requestAction("Resume", "gated");
  await simulation.elapse(15_000);
  expect(simulation.started).toEqual(["a", "b", "b", "a", "c"]);
});

test("a job keeps its slot across a skipped gate, and frees it when its last steps are skipped", async () => {
  using simulation = await createSimulation(pool(1, 1));
  const steps = [script(3), { suspend: {}, if: "false" }, script(1), { ...script(1), if: "failure()" }];
  await simulation.start("first", { a: { ...job(), steps } });
  await simulation.start("second", { b: job(1) });
  await simulation.elapse(2000);
  expect(simulation.started).toEqual(["a", "a", "b"]);
});

test("a suspended run gives up its slot", async () => {
  using simulation = await createSimulation(pool(1, 1));
  await simulation.start("first", { a: job(3, 1) });
  await simulation.requestAction("Suspend", "first");
  await simulation.start("second", { b: job(1) });
  await simulation.elapse(35_000);
  expect(simulation.started).toEqual(["a", "b"]);
});

test("a job that begins with a gate needs no Pod", async () => {
  using simulation = await createSimulation({ autoscaling: { minReplicas: 0, maxReplicas: 2 } });
  await simulation.start("ci", { a: { ...job(), steps: [{ suspend: {} }, script(1)] } });
  expect(simulation.pods()).toEqual([]);
  await simulation.requestAction("Stop", "ci");
  await simulation.elapse(3_700_000);
  expect(simulation.cluster.objects(persistentWorkspaces)).toEqual([]);
});

test.each<[string, Partial<RuntimeSpec>, JobSpec]>([
  ["a slot", pool(1, 2), job(8)],
  ["a slot of a pool that starts from zero", { autoscaling: { minReplicas: 0, maxReplicas: 1 } }, job(8)],
  ["an isolated Pod", { isolatedPods: { max: 2 } }, { ...job(8), isolation: "Pod" }],
  ["a slot for an Action", pool(1, 2), { ...job(), steps: [{ uses: "work", timeout: "20s" }] }],
])("waiting for %s does not use up the timeout", async (_, runtime, spec) => {
  using simulation = await createSimulation(runtime, 7000);
  await simulation.cluster.user
    .of(actions)
    .create({ metadata: { name: "work", namespace }, spec: { steps: [script(8)] } });
  await simulation.start("ci", { a: times(8, { ...spec, timeout: "20s" }) });
  await simulation.elapse(90_000);
  expect(simulation.status("ci")?.phase).toBe("Succeeded");
});

test("waiting for the job's slot after a gate does not use up the timeout", async () => {
  using simulation = await createSimulation(pool(1, 1));
  await simulation.start("gated", { a: { ...job(), timeout: "10s", steps: [script(1), { suspend: {} }, script(1)] } });
  await simulation.start("long", { b: job(40) });
  await simulation.requestAction("Resume", "gated");
  await simulation.elapse(45_000);
  expect(simulation.status("gated")?.phase).toBe("Succeeded");
});

test("a job that has to move is scheduled before new jobs, and its wait does not use up the timeout", async () => {
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "store" } } as const;
  using simulation = await createSimulation({ ...pool(2, 1), artifactStore, saveWorkspaces: true }, 200_000);
  await simulation.cluster.user.of(persistentVolumeClaims).create({
    metadata: { name: "store", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  await simulation.elapse(210_000);
  await simulation.start("moved", { a: { ...job(8, 1), timeout: "25s" } });
  const [name = ""] = simulation.busyPods();
  await simulation.start("long", { b: job(60) });
  await simulation.start("new", { c: job(1) });
  await simulation.cluster.user.of(pods).delete({ name, namespace });
  await simulation.elapse(70_000);
  expect(simulation.started).toEqual(["a", "b", "a", "c"]);
  expect(simulation.status("moved")?.phase).toBe("Succeeded");
});

test("a job with a Batch does not start between the steps of another job", async () => {
  using simulation = await createSimulation(pool(1, 1));
  await simulation.start("steps", { a: job(3, 1) });
  await simulation.start("items", { b: { "runs-on": "bash", batch: { run: "true", completions: 1 } } });
  await simulation.elapse(2000);
  expect(simulation.started.slice(0, 3)).toEqual(["a", "a", undefined]);
});

test("a job that has waited gets its whole timeout, and no more", async () => {
  using simulation = await createSimulation(pool(1, 1));
  await simulation.submit(40_000);
  await simulation.start("ci", { a: { ...job(600), timeout: "10s" } });
  expect(simulation.status("ci")?.jobs?.a?.queuedSince).toBeDefined();
  await simulation.elapse(47_000);
  expect(simulation.status("ci")?.jobs?.a).toMatchObject({ phase: "Running", queuedMs: expect.closeTo(40_000, -3) });
  await simulation.elapse(5000);
  expect(simulation.status("ci")?.jobs?.a).toMatchObject({ phase: "Failed", reason: "Timeout" });
});

test.each<[string, number, JobSpec]>([
  ["a missing Runtime", 10, { ...job(1), "runs-on": "missing" }],
  ["an impossible request", 10, needing("5Gi", job(1))],
  ["a Pod that does not start", 600_000, job(1)],
])("waiting for %s uses up the timeout", async (_, podStartMs, spec) => {
  using simulation = await createSimulation(pool(1, 1), podStartMs);
  await simulation.start("ci", { a: { ...spec, timeout: "3s" } });
  await simulation.elapse(2000);
  expect(simulation.status("ci")?.jobs?.a).toMatchObject({ phase: "Failed", reason: "Timeout" });
});
