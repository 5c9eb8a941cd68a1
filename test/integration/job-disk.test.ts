/** The temporary files of jobs, and the files that finished jobs leave on a small volume. */
import { existsSync } from "node:fs";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { hasDiskPressure, spaceOf } from "#controllers/pods.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { componentEntry } from "./support/entry.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

/**
 * A local cluster does not limit its volumes, so this gives each executor the flag of a Pod with a `sizeLimit` of 100
 * MiB.
 */
const limitVolume = `
  const root = process.argv.find((arg) => arg.startsWith("--workspace-root="))?.split("=")[1];
  const budget = { name: "volume workspace", paths: [root], bytes: 100 * 2 ** 20 };
  if (process.argv.includes("executor")) process.argv.push("--storage=" + JSON.stringify(budget));`;

let cluster: TestCluster;
beforeAll(async () => {
  const entry = componentEntry().toSpliced(1, 0, `--import=data:text/javascript,${encodeURIComponent(limitVolume)}`);
  cluster = await TestCluster.start({ entry });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ confinement: "BestEffort" }));
});
afterAll(() => cluster?.stop());

const krt = (...args: string[]) => krtInProcess(cluster.cluster.kubeconfig, args);
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 60_000 });
const write = (mebibytes: number) => `head -c ${mebibytes}M /dev/zero >> data`;
const waitFor = (name: string) => `until [ -e ${cluster.directory}/${name} ]; do sleep 0.1; done`;
const signal = (name: string) => writeFile(`${cluster.directory}/${name}`, "");
const phaseOf = async (name: string) => (await cluster.workflowFinished(name)).status?.phase;

async function start(name: string, ...scripts: string[]): Promise<void> {
  const steps = scripts.map((run) => ({ run }));
  await cluster.create(workflowRuns, workflowRun(name, { job: { "runs-on": "bash", steps } }));
}

async function runsWithFiles(): Promise<(string | undefined)[]> {
  const { items } = await cluster.client.of(persistentWorkspaces).list({ namespace });
  return items.map(({ metadata }) => metadata.labels?.[labels.workflowRun]);
}

test("steps, a command and a Retry from the failed step share a short TMPDIR, which RUNNER_TEMP names too", async () => {
  const create = 'test -z "$(ls -A "$TMPDIR")"; echo rows > "$RUNNER_TEMP/orders"; echo "tmp=$TMPDIR"';
  const read = 'test "$TMPDIR" = "$RUNNER_TEMP"; grep rows "$TMPDIR/orders"';
  await start("tmp", create, read, 'test -e "$TMPDIR/fixed"', read);
  const { status } = await cluster.workflowFinished("tmp");
  expect(status?.jobs?.job?.steps?.map(({ phase }) => phase)).toEqual(["Succeeded", "Succeeded", "Failed", "Skipped"]);
  const tmp = /tmp=(\/\S+)/.exec((await krt("workflow", "logs", "tmp")).out)?.[1] ?? expect.unreachable();
  expect(tmp.length).toBeLessThanOrEqual(75);

  const fix = `${read}; touch "$TMPDIR/fixed"`;
  expect(await krt("workflow", "exec", "tmp", "--", "sh", "-ec", fix)).toMatchObject({ code: 0 });
  expect(await krt("workflow", "retry", "tmp", "--from-failed-step")).toMatchObject({ code: 0 });
  expect(await phaseOf("tmp")).toBe("Succeeded");

  await cluster.client.of(workflowRuns).delete({ name: "tmp", namespace });
  await eventually(() => existsSync(tmp)).toBe(false);
});

test("a step can remove TMPDIR, or replace it with a file or a link", async () => {
  const target = `${cluster.directory}/target`;
  await mkdir(`${target}/kept`, { recursive: true });
  const remove = 'test ! -L "$TMPDIR"; touch "$TMPDIR/file"; rm -rf "$TMPDIR"';
  const link = `${remove}; ln -s ${target} "$TMPDIR"; echo "tmp=$TMPDIR"`;
  await start("replace", remove, `${remove}; touch "$TMPDIR"`, link, link);
  expect(await phaseOf("replace")).toBe("Succeeded");
  const tmp = /tmp=(\/\S+)/.exec((await krt("workflow", "logs", "replace")).out)?.[1] ?? expect.unreachable();
  await cluster.client.of(workflowRuns).delete({ name: "replace", namespace });
  await eventually(() => existsSync(tmp)).toBe(false);
  expect(await readdir(target)).toEqual(["kept"]);
});

test("a download that cannot fit fails without filling the Pod, and finished jobs make space for a download that can", async () => {
  const produce =
    'cd "$KRUNTIME_ARTIFACTS_DIR"; mkdir huge large; truncate -s 110M huge/file; truncate -s 70M large/file';
  await cluster.create(runs, bashRun("producer", produce));
  const { status } = await cluster.finished("producer");
  async function consume(name: string) {
    const ref = status?.artifactRefs?.find((ref) => ref.name === name) ?? expect.unreachable();
    await cluster.create(runs, bashRun(name, "test -s in/file", { artifactInputs: [{ ref, path: "in" }] }));
    return (await cluster.finished(name)).status;
  }

  expect(await consume("huge")).toMatchObject({
    reason: "ArtifactInputFailed",
    message: expect.stringContaining("the Pod can hold only 95"),
  });

  await start("in-the-way", write(40));
  expect(await phaseOf("in-the-way")).toBe("Succeeded");
  expect(await consume("large")).toMatchObject({ phase: "Succeeded" });
  await eventually(runsWithFiles).not.toContain("in-the-way");
  const freeBytes = async () => (await cluster.client.of(pods).list({ namespace })).items.map(spaceOf)[0]?.freeBytes;
  await eventually(freeBytes).toBeGreaterThan(90 * 2 ** 20);
});

test("the files of successful jobs make space first, and a fast writer does not fail for the files of a failed job", async () => {
  await start("failed", `${write(25)}; false`);
  expect(await phaseOf("failed")).toBe("Failed");
  for (const name of ["older", "newer"]) {
    await start(name, write(20));
    expect(await phaseOf(name)).toBe("Succeeded");
  }

  await eventually(runsWithFiles).not.toContain("older");
  expect(await runsWithFiles()).toEqual(expect.arrayContaining(["failed", "newer"]));

  await start("large", `${write(85)}; ${waitFor("evicted")}; rm data`);
  await eventually(runsWithFiles).not.toContain("failed");
  await signal("evicted");
  expect(await phaseOf("large")).toBe("Succeeded");
});

test("a Pod that a running job has filled is marked, runs the job's next step, and then accepts other work", async () => {
  await start("full", `${write(92)}; ${waitFor("marked")}`, "rm data");
  await eventually(async () => (await cluster.pods("bash")).map(hasDiskPressure)).toEqual([true]);
  await cluster.create(runs, bashRun("waiting", "true"));
  await signal("marked");
  expect(await phaseOf("full")).toBe("Succeeded");
  expect((await cluster.finished("waiting")).status?.phase).toBe("Succeeded");
});
