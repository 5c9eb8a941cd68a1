/** Usage and limits with real programs. Each program is bounded, in case its limit does not work. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Limits } from "#api/kinds/limits.ts";
import type { Run } from "#api/kinds/run.ts";
import { batches, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { type Cluster, connect } from "#sdk/index.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtHere } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let sdk: Cluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  const defaultLimits = { memory: "40Mi", disk: "4Mi", processes: 20 };
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 8 } }, defaultLimits }));
  await cluster.ready("bash", 1);
  sdk = await connect({ kubeconfig: cluster.cluster.kubeconfig });
});
afterAll(async () => {
  await sdk?.close();
  await cluster?.stop();
});

const mib = 2 ** 20;
const hold = (size: string) => `dd if=/dev/zero bs=${size} count=1 | sleep 120`;
const krt = (...args: string[]) => krtHere(cluster.cluster.kubeconfig, args);

async function statusOf(name: string, script: string, limits?: Limits): Promise<Run["status"]> {
  await cluster.create(runs, bashRun(name, script, limits && { resources: { limits } }));
  return (await cluster.finished(name)).status;
}

test.concurrent("a Run reports the usage of its children, and not the memory of the executor", async () => {
  const large = await statusOf("large", "dd if=/dev/zero of=/dev/null bs=300M count=1; true", { memory: "400Mi" });
  expect(large?.phase).toBe("Succeeded");
  expect((large?.usage?.peakMemoryBytes ?? 0) / mib).toBeCloseTo(300, -1.5);
  expect(large?.usage?.cpuMilliseconds).toBeGreaterThan(0);
  expect((await krt("describe", "large")).out).toMatch(/CPU time: +\d.*\nPeak memory: +3\d\d\.\d MiB/);
  expect((await statusOf("small", "true"))?.usage?.peakMemoryBytes).toSatisfy((bytes) => bytes > 0 && bytes < 10 * mib);
});

test.concurrent.for([
  [
    "MemoryLimitExceeded",
    `${hold("25M")} & ${hold("25M")}`,
    /used [45]\d\.\d MiB of memory, and its limit is 40\.0 MiB/,
  ],
  [
    "ProcessLimitExceeded",
    "for n in {1..30}; do (env -i setsid sleep 120 &); done; sleep 120",
    /started [23]\d .* is 20$/,
  ],
  ["DiskLimitExceeded", "head -c 3M /dev/zero | tee ~/a >b; sleep 120", /used [4-6]\.\d MiB .* is 4\.0 MiB/],
] as const)("a task above a default limit fails with %s", async ([reason, script, message]) => {
  const status = await statusOf(reason.toLowerCase(), script);
  expect(status).toMatchObject({ phase: "Failed", reason, message: expect.stringMatching(message), usage: {} });
});

test.concurrent("shared pages, links and holes do not count against a limit", async () => {
  const files = "head -c 3M /dev/zero >a; ln a b; ln -s /usr c; truncate -s 1G d";
  const forks = "printf -v data %8000000s; for n in {1..8}; do (sleep 1.5; true) & done; wait";
  expect(await statusOf("shared", `${files}; ${forks}`)).toMatchObject({ phase: "Succeeded" });
});

test.concurrent("the disk limit also applies to a task that ends at once", async () => {
  const { err } = await krt("run", "--limit", "disk=10Mi", "--", "sh", "-c", "head -c 20M /dev/zero >file");
  expect(err).toMatch(/the Run's files used \S+ MiB of disk space, and its limit is 10\.0 MiB/);
});

test.concurrent("a job's limits include what earlier steps left, and a cleanup step still runs", async () => {
  const job = (first: string, second: string) => ({
    "runs-on": "bash",
    resources: { limits: { memory: "100Mi", disk: "10Mi" } },
    steps: [
      { name: "first", run: first },
      { name: "second", run: second },
      { name: "last", if: "always()", run: "echo >c" },
    ],
  });
  const memory = job(`${hold("60M")} &`, hold("60M"));
  const disk = job("head -c 6M /dev/zero >a", "head -c 6M /dev/zero >b");
  await cluster.create(workflowRuns, workflowRun("jobs", { memory, disk }));
  const { status } = await cluster.until(workflowRuns, "jobs", (run) => run.status?.completionTime !== undefined);
  const steps = (reason: string) => ({ steps: [{ phase: "Succeeded" }, { reason }, { phase: "Succeeded" }] });
  expect(status?.jobs).toMatchObject({ memory: steps("MemoryLimitExceeded"), disk: steps("DiskLimitExceeded") });
  expect((await krt("workflow", "usage", "jobs")).out).toMatch(/^memory +second +\S+s +\d\d\.\d MiB +jobs-/m);
});

test.concurrent("a session fails when its background processes or its uploads exceed a limit", async () => {
  const busy = await sdk.openSession({ runtime: "bash", name: "busy" });
  await busy.exec(`${hold("25M")} &`);
  await busy.exec(`${hold("25M")} &`).catch(() => {});
  const { status } = await cluster.finished("busy");
  expect(status?.reason).toBe("MemoryLimitExceeded");
  expect(status?.usage?.peakMemoryBytes).toBeGreaterThan(25 * mib);
  const full = await sdk.openSession({ runtime: "bash", name: "full" });
  await full.writeFile("data", Buffer.alloc(5 * mib)).catch(() => {});
  expect((await cluster.finished("full")).status?.reason).toBe("DiskLimitExceeded");
});

test.concurrent("a function fails when a call exceeds a limit", async () => {
  const source = { inline: `handle() { ${hold("60M")}; }`, inlinePath: "main.sh" };
  await cluster.create(runs, bashRun("handler", "", { source, mode: { function: { handler: "main.handle" } } }));
  await cluster.until(runs, "handler", ({ status }) => status?.phase === "Ready");
  await expect(sdk.callFunction("handler", {})).rejects.toThrow();
  expect((await cluster.finished("handler")).status?.reason).toBe("MemoryLimitExceeded");
});

test.concurrent("in a Batch, only the item that exceeds the memory limit fails", async () => {
  const results = sdk.map(["true", hold("60M"), "true"], { runtime: "bash", args: ["sh", "-c", "{}"], parallelism: 1 });
  expect(await Array.fromAsync(results)).toMatchObject([
    { exitCode: 0 },
    { error: { reason: "OutOfMemory", message: expect.stringContaining("its limit is 40.0 MiB") } },
    { exitCode: 0 },
  ]);
});

test.concurrent("a chunk that exceeds the disk limit fails as a whole", async () => {
  const spec = {
    runtime: "bash",
    completions: 1,
    backoffLimit: 0,
    source: { inline: "head -c 5M /dev/zero >a; sleep 120" },
  };
  await cluster.create(batches, { metadata: { name: "files", namespace }, spec });
  const { status } = await cluster.until(batches, "files", (batch) => batch.status?.phase === "Failed");
  expect(status?.message).toMatch(/DiskLimitExceeded.*its limit is 4\.0 MiB/);
});

test.concurrent("an invalid limit is rejected with its path", async () => {
  await expect(statusOf("bad", "true", { memory: 512 })).rejects.toThrow(/spec.resources.limits.memory.*512Mi/);
  await expect(cluster.create(runtimes, bashRuntime({ defaultLimits: { disk: "2GB" } }, "bad"))).rejects.toThrow(
    "spec.defaultLimits.disk",
  );
  const job = { "runs-on": "bash", resources: { limits: { processes: 0 } }, steps: [{ run: "true" }] };
  await expect(cluster.create(workflowRuns, workflowRun("bad", { job }))).rejects.toThrow("resources.limits.processes");
  expect((await krt("run", "--limit", "cpu=1", "--", "true")).err).toContain('unknown --limit "cpu"');
});
