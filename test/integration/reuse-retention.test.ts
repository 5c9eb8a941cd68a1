/** What a run has adopted stays readable when the run in which the jobs ran is cleaned up. */
import { globSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { batches, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { connect } from "#sdk/cluster/cluster.ts";
import { eventually } from "#system/testing/eventually.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";

const polling = { timeout: 90_000, interval: 300 };
const slow = { timeout: 180_000 };

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite", pool: { sweepIntervalMs: 1000 } });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  const jobs = { lint: { "runs-on": "bash", steps: [{ run: "echo style is fine" }] } };
  await cluster.create(workflows, { metadata: { name: "checks", namespace }, spec: { jobs } });
}, 120_000);
afterAll(() => cluster.stop());

const krt = (line: string) => krtInProcess(cluster.cluster.kubeconfig, line.split(" "));

const isStored = (artifact: string): boolean =>
  globSync("**/runs/*/artifacts/*", { cwd: dirname(cluster.cluster.kubeconfig) }).some(
    (path) => basename(path) === artifact,
  );

/** `build` stores an artifact with the Workflow's name. `deploy` prints it, and succeeds for the target `staging`. */
async function createWorkflow(name: string, others: Record<string, JobSpec> = {}, runtime = "bash"): Promise<void> {
  const build = { run: `echo "built for \${{ inputs.region }}" | tee "$KRUNTIME_ARTIFACTS_DIR/${name}"` };
  const deploy = {
    artifacts: [{ from: `jobs.build.artifacts.${name}`, path: "in" }],
    run: `echo "deploying what was $(cat in)"; [ "\${{ inputs.target }}" = staging ]`,
  };
  const jobs = {
    build: { "runs-on": runtime, steps: [build] },
    deploy: { "runs-on": runtime, needs: "build", steps: [deploy] },
    ...others,
  };
  const inputs = { region: { default: "us" }, target: { default: "nowhere" } };
  await cluster.create(workflows, { metadata: { name, namespace }, spec: { inputs, jobs } });
}

/** The name of a run begins with the name of its Workflow. */
async function run(name: string, spec: WorkflowRunSpec = {}): Promise<WorkflowRun> {
  const workflowRef = { name: name.replace(/-.*/, "") };
  await cluster.create(workflowRuns, { metadata: { name, namespace }, spec: { workflowRef, ...spec } });
  return ended(name);
}

const ended = (name: string, attempt = 1): Promise<WorkflowRun> =>
  cluster.until(workflowRuns, name, (each) => isArchived(each) && (each.status?.attempt ?? 1) === attempt);

async function objectsOf(name: string) {
  const { client } = cluster;
  const lists = await Promise.all([client.of(runs).list(), client.of(workflowRuns).list(), client.of(batches).list()]);
  return lists
    .flatMap(({ items }) => items.map(({ metadata }) => metadata))
    .filter((each) => each.name.startsWith(name));
}

const hasLeft = (name: string) => eventually(`${name} is deleted`, async () => !(await objectsOf(name)).length, 60_000);

async function leaveCluster(name: string): Promise<void> {
  await cluster.client.of(workflowRuns).delete({ name, namespace });
  await hasLeft(name);
}

/** Waits for a sweep that has begun after the earlier changes, by deleting the artifact of another run. */
async function sweep(name: string): Promise<void> {
  const steps = [{ run: `touch "$KRUNTIME_ARTIFACTS_DIR/${name}"` }];
  await cluster.create(workflowRuns, {
    metadata: { name, namespace },
    spec: { jobs: { a: { "runs-on": "bash", steps } } },
  });
  await ended(name);
  await eventually(`${name} is stored`, () => isStored(name));
  await krt(`artifact delete ${name}`);
  await eventually(`${name} is swept`, () => !isStored(name), polling.timeout);
}

async function download(name: string, artifact: string): Promise<string> {
  const path = join(cluster.directory, `${name}.download`);
  const { code, err } = await krt(`artifact download ${name} ${artifact} --to ${path} --overwrite`);
  return code === 0 ? readFile(path, "utf8") : err;
}

test.concurrent(
  "a reuse of a reuse keeps everything after the first run was erased and swept",
  slow,
  async ({ expect }) => {
    await createWorkflow("chain", {
      verify: { uses: "checks" },
      each: { "runs-on": "bash", batch: { items: '["x"]', run: 'echo "item $1"' } },
    });
    await run("chain-a", { inputs: { region: "eu" } });
    await leaveCluster("chain-a");

    const second = await run("chain-b", { reuse: { name: "chain-a" } });
    expect(second.spec.inputs).toEqual({ region: "eu" });
    expect((await krt("logs workflowrun/chain-b")).out).toContain("style is fine");
    await krt("workflow delete-archived chain-a");
    await sweep("sweep-chain");

    const { status } = await run("chain-c", { reuse: { name: "chain-b" }, inputs: { target: "staging" } });
    const adopted = { origin: { name: "chain-a" } };
    expect(status).toMatchObject({ phase: "Succeeded", jobs: { build: adopted, verify: adopted, each: adopted } });
    await Promise.all([leaveCluster("chain-b"), leaveCluster("chain-c")]);
    await krt("workflow delete-archived chain-b");
    await sweep("sweep-chain-again");

    const logs = await krt("logs workflowrun/chain-c");
    expect(logs.code, logs.err).toBe(0);
    expect(logs.out).toMatch(/build.*built for eu/);
    expect(logs.out).toMatch(/verify\/lint.*style is fine/);
    expect(logs.out).toContain("deploying what was built for eu");
    expect(await download("chain-c", "chain")).toBe("built for eu\n");
    expect((await krt(`batch results ${status?.jobs?.each?.batchName}`)).out).toContain("item x");
  },
);

test.concurrent(
  "logs outlive the TTL of the origin, and each run deletes only its own claim",
  slow,
  async ({ expect }) => {
    await createWorkflow("ttl", { verify: { uses: "checks" } });
    const first = await run("ttl-a");
    await run("ttl-b", { reuse: { name: "ttl-a" }, trial: {} });
    await run("ttl-c", { reuse: { name: "ttl-a" } });

    await krt("artifact delete ttl-b");
    await sweep("sweep-ttl");
    expect(await download("ttl-b", "ttl")).toContain("was deleted by a user");
    expect(await download("ttl-a", "ttl")).toBe("built for us\n");

    await krt("artifact delete ttl-a");
    await cluster.client.of(workflowRuns).patch(first.metadata, { spec: { ttlSecondsAfterFinished: 0 } });
    await hasLeft("ttl-a");
    await sweep("sweep-ttl-again");
    expect(await download("ttl-c", "ttl")).toBe("built for us\n");
    await using sdk = await connect({ kubeconfig: cluster.cluster.kubeconfig });
    const lines = await Array.fromAsync(sdk.workflowRunLogs("ttl-c"));
    expect(JSON.stringify(lines)).toMatch(/style is fine/);

    await krt("artifact delete ttl-c");
    await expect.poll(() => isStored("ttl"), polling).toBe(false);
  },
);

test.concurrent("an expired artifact makes its job run again", slow, async ({ expect }) => {
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
  await cluster.create(
    runtimes,
    bashRuntime({ artifactStore: { ...artifactStore, artifactRetention: "1s" } }, "brief"),
  );
  await createWorkflow("expiring", {}, "brief");
  await run("expiring-a");
  await expect.poll(() => isStored("expiring"), polling).toBe(false);

  const { status } = await run("expiring-b", { reuse: { name: "expiring-a" }, inputs: { target: "staging" } });
  expect(status?.phase).toBe("Succeeded");
  expect(status?.reuse?.jobs?.[0]).toEqual({
    id: "build",
    decision: "Run",
    message: 'its artifact "expiring" has expired',
  });
});

test.concurrent("a Retry, also from the archive, leaves the objects of the origin alone", slow, async ({ expect }) => {
  await createWorkflow("again", {
    verify: { uses: "checks" },
    each: { "runs-on": "bash", "continue-on-error": true, batch: { completions: 1, run: "exit 1" } },
  });
  await run("again-a");
  const { status } = await run("again-b", { reuse: { name: "again-a" } });
  const before = await objectsOf("again-a");
  await leaveCluster("again-b");

  expect(await krt("workflow retry again-b")).toMatchObject({ code: 0 });
  expect((await ended("again-b", 2)).status?.jobs?.verify).toEqual(status?.jobs?.verify);
  expect((await krt("logs workflowrun/again-b")).out).toContain("style is fine");

  expect(await krt("workflow retry again-b --all-jobs")).toMatchObject({ code: 0 });
  const { verify, each, build } = (await ended("again-b", 3)).status?.jobs ?? {};
  expect([verify?.workflowRunName, each?.batchName, build?.steps?.[0]?.runName]).toEqual(
    Array(3).fill(expect.stringMatching(/^again-b/)),
  );
  expect([verify?.origin, each?.origin, build?.origin]).toEqual([undefined, undefined, undefined]);
  expect(await objectsOf("again-a")).toEqual(before);
});

test.concurrent("an origin that is erased too early takes only the logs with it", slow, async ({ expect }) => {
  const hold = { "runs-on": "bash", if: "inputs.target == 'staging'", steps: [{ suspend: {} }] };
  await createWorkflow("lost", { verify: { uses: "checks" }, hold });
  await run("lost-a");
  const spec = { workflowRef: { name: "lost" }, reuse: { name: "lost-a" }, inputs: { target: "staging" } };
  await cluster.create(workflowRuns, { metadata: { name: "lost-b", namespace }, spec });
  await cluster.until(workflowRuns, "lost-b", ({ status }) => status?.jobs?.deploy?.phase === "Succeeded");
  await leaveCluster("lost-a");
  await krt("workflow delete-archived lost-a");
  await sweep("sweep-lost");

  const { err } = await krt("logs workflowrun/lost-b");
  expect(err).toMatch(/output of build.*ran in WorkflowRun lost-a, which was deleted/);
  expect(err).toMatch(/output of verify.*ran in WorkflowRun lost-a, which was deleted/);
  expect(await download("lost-b", "lost")).toBe("built for us\n");
});
