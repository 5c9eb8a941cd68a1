/** Real jobs open files, and a run that reuses them repeats exactly the jobs that have opened an edited file. */
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec, StepSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { apiVersion } from "#api/labels.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { configMaps, persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

const timeout = 180_000;
const settings = { name: "settings", namespace };

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(configMaps, { metadata: settings, data: { region: "north", unit: "kg" } });
  await cluster.create(
    runtimes,
    bashRuntime({ isolatedPods: { max: 1 }, configMaps: [settings.name], saveWorkspaces: true }),
  );
  await cluster.ready("bash", 1);
}, timeout);
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, ["workflow", ...args]);
const job = (...steps: (string | StepSpec)[]): JobSpec => ({
  "runs-on": "bash",
  steps: steps.map((step) => (typeof step === "string" ? { run: step } : step)),
});
const source = { path: "." };
const ended = (name: string, attempt = 1) =>
  cluster.until(workflowRuns, name, ({ status }) => hasEnded(status?.phase) && status?.attempt === attempt, timeout);

/** Starts a Workflow, whose added job `last` always fails. The source has `a`, `b`, `c` and `requirements.txt`. */
async function start(name: string, spec: WorkflowSpec, called: Record<string, WorkflowSpec> = {}) {
  const folder = join(cluster.directory, name);
  const file = join(folder, "workflow.yaml");
  const specs = { ...called, [name]: { ...spec, jobs: { ...spec.jobs, last: job("false") } } };
  const objects = Object.entries(specs).map(([name, spec]) => ({
    apiVersion,
    kind: "Workflow",
    metadata: { name },
    spec,
  }));
  await mkdir(folder);
  await writeFile(file, objects.map((object) => JSON.stringify(object)).join("\n---\n"));
  for (const path of [..."abc", "requirements.txt"]) await writeFile(join(folder, path), "# old");

  const started = await krt("run", "-f", file, "--name", name);
  expect(started.code, started.err).toBe(0);

  /** Returns the jobs that would run after an edit of some files, which is then undone. */
  return async function repeatedAfter(edited: Iterable<string>, earlier = name, ...flags: string[]): Promise<string[]> {
    for (const path of edited) await writeFile(join(folder, path), "# new");
    const { code, out, err } = await krt(
      "run",
      "-f",
      file,
      "--reuse",
      earlier,
      ...(flags.length > 0 ? flags : ["--dry-run"]),
    );
    for (const path of edited) await writeFile(join(folder, path), "# old");

    expect(code, err).toBe(0);
    expect(out + err).not.toContain("Warning");
    return (out + err).match(/(?<=^ {2}run +)(?!last)\w+/gm)?.sort() ?? [];
  };
}

test("every kind of job has a record, which an adopted job keeps", { timeout }, async () => {
  const jobs = {
    steps: job("cat a", "true"),
    renamed: job('mv a "$KRUNTIME_ARTIFACTS_DIR"'),
    background: job("mkfifo go done; (read < go; cat a; echo > done) > /dev/null 2>&1 &", "echo > go; read < done"),
    tolerated: { ...job("cat b; false"), "continue-on-error": true },
    isolated: { ...job("cat b"), isolation: "Pod" as const },
    matrix: { ...job("cat ${{ matrix.file }}"), strategy: { matrix: { file: ["a", "b"] } } },
    batch: { "runs-on": "bash", batch: { items: "a\nb", run: 'cat "$1"' } },
    call: { uses: "called" },
  };
  const repeatedAfter = await start("kinds", { source, jobs }, { called: { source, jobs: { inner: job("cat b") } } });
  await ended("kinds");
  const readersOfA = ["background", "batch", "matrix", "renamed", "steps"];

  expect(await repeatedAfter("a")).toEqual(readersOfA);
  expect(await repeatedAfter("b")).toEqual(["batch", "call", "isolated", "matrix", "tolerated"]);
  expect(await repeatedAfter("c", "kinds", "--name", "kinds-2")).toEqual([]);
  await ended("kinds-2");
  expect(await repeatedAfter("a", "kinds-2")).toEqual(readersOfA);
});

test("the record survives a move and a Retry from the failed step, and saving is not a read", { timeout }, async () => {
  const mark = join(cluster.directory, "may-continue");
  const repeatedAfter = await start("moving", {
    source,
    jobs: {
      moved: job("cat a", `until test -e ${mark}; do sleep 0.1; done`, "cat b"),
      retried: job("cat a", "test -e tried || { touch tried; cat b; false; }"),
    },
  });
  await cluster.until(workflowRuns, "moving", ({ status }) => {
    const { moved, retried } = status?.jobs ?? {};
    return moved?.steps?.[1]?.phase === "Running" && retried?.phase === "Failed";
  });
  const api = cluster.client.of(pods);
  const names = async () => (await api.list({ namespace })).items.map(({ metadata }) => metadata.name);
  const before = await names();
  for (const name of before) await api.delete({ name, namespace });
  await expect.poll(async () => (await names()).some((name) => !before.includes(name)), { timeout }).toBe(true);
  await cluster.ready("bash", 1);
  await writeFile(mark, "");
  expect((await ended("moving")).status?.jobs?.moved?.moves).toHaveLength(1);

  await krt("retry", "moving", "--from-failed-step");
  expect((await ended("moving", 2)).status?.jobs?.retried?.phase).toBe("Succeeded");

  expect(await repeatedAfter("a")).toEqual(["moved", "retried"]);
  expect(await repeatedAfter("b")).toEqual(["moved", "retried"]);
  expect(await repeatedAfter("c")).toEqual([]);
});

test("the files of the installer count only for the jobs that get the packages", { timeout }, async () => {
  const repeatedAfter = await start("packages", {
    source: { ...source, install: { language: "python" } },
    jobs: { installed: job("cat a"), plain: { ...job("cat b"), source: "files" } },
  });
  expect((await ended("packages")).status?.jobs?.installed?.phase).toBe("Succeeded");

  expect(await repeatedAfter("a")).toEqual(["installed"]);
  expect(await repeatedAfter("b")).toEqual(["plain"]);
  expect(await repeatedAfter(["requirements.txt"])).toEqual(["installed"]);

  await repeatedAfter("", "packages", "--name", "packages-2");
  expect((await ended("packages-2")).status?.jobs?.installed?.origin?.name).toBe("packages");

  // After an eviction, the same requirements can yield other versions.
  const claims = join(cluster.directory, "claims");
  for (const path of await readdir(claims, { recursive: true }))
    if (/installations-\w+\/.+\.data$/.test(path)) await rm(join(claims, path));
  expect(await repeatedAfter("", "packages-2")).toEqual(["installed"]);
});

test("an equal source does not keep a run from comparing its ConfigMap values", { timeout }, async () => {
  const env = { UNIT: { valueFrom: { configMapKeyRef: { name: settings.name, key: "unit" } } } };
  const repeatedAfter = await start("equal", { source, jobs: { unit: job({ run: "cat a", env }) } });
  await ended("equal");
  await repeatedAfter("", "equal", "--name", "equal-2");

  expect((await ended("equal-2")).status?.jobs?.unit?.origin?.name).toBe("equal");
});

test("a job that a user has skipped stays skipped after an edit", { timeout }, async () => {
  const repeatedAfter = await start("manual", { source, jobs: { migrate: job("cat a; false") } });
  await ended("manual");
  await krt("skip", "manual", "--job", "migrate");
  await ended("manual", 2);

  expect(await repeatedAfter("b")).toEqual([]);
});

test("a job runs if a ConfigMap value that it has read has changed, even without a source", { timeout }, async () => {
  const reading = (key: string) =>
    job({ run: "true", env: { VALUE: { valueFrom: { configMapKeyRef: { name: settings.name, key } } } } }, "true");
  const repeatedAfter = await start("values", { jobs: { region: reading("region"), unit: reading("unit") } });
  await ended("values");
  expect(await repeatedAfter("")).toEqual([]);
  expect(await repeatedAfter("", "values", "--name", "values-2")).toEqual([]);
  expect((await ended("values-2")).status?.jobs?.region?.origin?.name).toBe("values");

  await cluster.client.of(configMaps).patch(settings, { data: { region: "south" } });
  await expect.poll(() => repeatedAfter("", "values-2"), { timeout }).toEqual(["region"]);
});
