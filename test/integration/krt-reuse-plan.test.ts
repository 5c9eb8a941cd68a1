import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { apiVersion } from "#api/labels.ts";
import { batches, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { eventually } from "#system/testing/eventually.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster.stop());

const krt = (line: string) => krtInProcess(cluster.cluster.kubeconfig, line.split(" "));
const job = (run: string, more: JobSpec = {}): JobSpec => ({ "runs-on": "bash", steps: [{ run }], ...more });

/** Writes a Workflow, and returns the path of its file. */
async function define(name: string, spec: WorkflowSpec): Promise<string> {
  const file = join(cluster.directory, name, "workflow.yaml");
  await mkdir(join(cluster.directory, name), { recursive: true });
  await writeFile(file, JSON.stringify({ apiVersion, kind: "Workflow", metadata: { name }, spec }));
  return file;
}

test("--keep runs only the unfinished items of a batch job, whose artifacts then have all items", async () => {
  const trace = join(cluster.directory, "items.trace");
  const list = join(cluster.directory, "list.txt");
  const version = (label: string, fails: string) =>
    define("send", {
      inputs: { list: { type: "artifact" }, target: { default: "staging" } },
      jobs: {
        send: {
          "runs-on": "bash",
          batch: {
            itemsFrom: "inputs.list",
            "allow-empty": true,
            artifacts: true,
            run: `echo $1 >> ${trace}; echo ${label} | tee $1.txt; [[ $1 != [${fails}] ]]`,
          },
        },
        report: {
          needs: "send",
          "runs-on": "bash",
          steps: [{ artifacts: [{ from: "jobs.send.artifacts.files", path: "in" }], run: "cat in/*.txt | xargs" }],
        },
      },
    });
  async function run(file: string, flags: string) {
    await writeFile(trace, "");
    const result = await krt(`workflow run -f ${file} --trial --follow ${flags}`);
    return { ...result, items: (await readFile(trace, "utf8")).split("\n").sort().join("") };
  }

  await writeFile(list, "a\nb\nc\nd\n");
  const first = await run(await version("one", "bc"), `--name send-1 --upload list=${list} --set target=prod`);
  expect(first).toMatchObject({ code: 1, items: "abcd", out: expect.stringContaining("add --keep send") });

  const second = await run(await version("two", "c"), "--name send-2 --reuse send-1 --keep send");
  expect(second, second.out).toMatchObject({ code: 1, items: "bc" });
  expect(second.out).toContain("only its unfinished items run; you chose to keep 2 successful items");
  expect(second.out).toContain("Input target: prod (inherited from send-1)");
  expect(second.out).toContain("Input list: artifact list.txt (8 B) (inherited from send-1;");
  expect(second.out).toContain("2 kept items of job send ran before the change to its definition.");
  expect(second.out).not.toContain("--rerun");

  const file = await version("three", "z");
  expect(await run(file, "--reuse send-1 --keep send")).toMatchObject({
    code: 5,
    items: "",
    err: expect.stringMatching(/send-2 \(a trial, Failed\) has already continued send-1, .*reuse send-2 instead/),
  });

  await writeFile(list, "a\nc\n");
  const otherList = await run(file, `--reuse send-2 --keep send --upload list=${list}`);
  expect(otherList.out).toContain("cannot keep job send, because its list of items has changed");

  // The items are also kept if their Batch is only in the archive.
  const { status } = await cluster.until(workflowRuns, "send-2", isArchived);
  await krt("workflow delete send-2");
  await cluster.client
    .of(batches)
    .delete({ name: status?.jobs?.send?.batchName ?? "", namespace })
    .catch(() => {});
  const third = await run(file, "--name send-3 --reuse send-2 --keep send");
  expect(third, third.out).toMatchObject({ code: 0, items: "c", out: expect.stringContaining("one two three one") });

  const { outputs } = (await cluster.workflowFinished("send-3")).status?.jobs?.send ?? {};
  expect(outputs).toMatchObject({ succeeded: "4", failed: "0" });
  expect((await krt(`batch results ${outputs?.batch}`)).out).toMatch(/one.*two.*three.*one/s);

  const notice = "WorkflowRun send-3 (a trial, Succeeded) has already continued";
  const { out } = await krt("workflow get send-1");
  expect(out).toContain(`${notice} this run.`);
  expect(out).not.toContain("--reuse send-1");
  expect(await krt("workflow retry send-1 --dry-run")).toMatchObject({ code: 1, err: expect.stringContaining(notice) });
  expect((await krt("workflow retry send-1 --dry-run --ignore-continuation")).out).toMatch(
    /the trial ignores later edits to your files .*--reuse send-1/,
  );
  expect((await krt(`workflow run -f ${file} --reuse send-1 --dry-run`)).err).toContain(`${notice} send-1,`);

  await writeFile(list, "");
  const empty = await run(file, `--upload list=${list} --job send`);
  expect(empty, empty.err).toMatchObject({ code: 0, items: "" });
});

test("@latest does not choose between a trial and a newer run that has failed", async () => {
  const file = await define("load", {
    inputs: { code: { default: "0" } },
    jobs: { a: job("exit ${{ inputs.code }}") },
  });
  await krt(`workflow run -f ${file} --trial --name load-draft --follow`);
  await krt(`workflow deploy -f ${file}`);
  await krt("workflow run load --name load-night --set code=1 --follow");

  expect(await krt(`workflow run -f ${file} --trial --reuse load@latest`)).toMatchObject({
    code: 5,
    err: expect.stringContaining("the trial load-draft (Succeeded) or the newer run load-night (Failed)"),
  });
});

async function moveToArchive(name: string): Promise<void> {
  await cluster.until(workflowRuns, name, isArchived);
  await cluster.client.of(workflowRuns).delete({ name, namespace });
  await eventually(`${name} leaves the cluster`, async () => {
    const { items } = await cluster.client.of(workflowRuns).list({ namespace });
    return items.every(({ metadata }) => metadata.name !== name);
  });
}

test("a run that was continued from the archive is still protected after it has returned to the cluster", async () => {
  const deploy = async (script: string) =>
    krt(`workflow deploy -f ${await define("bill", { jobs: { a: job(script) } })}`);
  await deploy("false");
  await krt("workflow run bill --name bill-1 --follow");
  await moveToArchive("bill-1");
  await deploy("true");
  await krt("workflow run bill --name bill-2 --reuse bill-1 --follow");
  await moveToArchive("bill-2");
  await krt("workflow retry bill-1 --ignore-continuation --follow");

  expect((await krt("workflow retry bill-1")).err).toMatch(/WorkflowContinued: WorkflowRun bill-2 /);
});

test("after a regular run has finished the work, a Retry is rejected, and krt recommends none", async () => {
  const deploy = async (script: string) =>
    krt(`workflow deploy -f ${await define("mail", { jobs: { a: job(script) } })}`);
  await deploy("false");
  await krt("workflow run mail --name mail-1 --follow");
  await deploy("true");
  await krt("workflow run mail --name mail-2 --reuse mail-1 --follow");

  const notice = "WorkflowRun mail-2 (Succeeded) has already continued this run";
  const { out } = await krt("workflow get mail-1");
  expect(out).toContain(notice);
  expect(out).not.toMatch(/workflow retry|--reuse/);

  for (const command of ["retry mail-1", "skip mail-1 --job a"]) {
    const { code, err } = await krt(`workflow ${command}`);
    expect([code, err]).toEqual([1, expect.stringMatching(/WorkflowContinued.*mail-2.*--ignore-continuation/s)]);
  }

  await moveToArchive("mail-2");
  expect((await krt("workflow retry mail-1")).err).toMatch(/WorkflowContinued: WorkflowRun mail-2 /);
  expect((await krt("workflow run --reuse mail-1")).err).toContain("reuse mail-2 instead");

  // The archive remembers the later run after both have left the cluster.
  await moveToArchive("mail-1");
  expect((await krt("workflow retry mail-1")).err).toContain(notice);
  const again = { workflowRef: { name: "mail" }, reuse: { name: "mail-1" } };
  await cluster.create(workflowRuns, { metadata: { name: "mail-3", namespace }, spec: again });
  expect((await cluster.workflowFinished("mail-3")).status).toMatchObject({
    reason: "CannotReuse",
    message: expect.stringContaining("mail-2 (Succeeded) has already continued mail-1"),
  });
  expect((await krt("workflow retry mail-1 --ignore-continuation")).out).toContain("Workflow mail has changed");
});

test("--job warns only about the cleanup that comes after a job that it runs", async () => {
  const file = await define("stack", {
    jobs: {
      create: job("true"),
      lint: job("true"),
      publish: job("true", { needs: "create" }),
      destroy: job("true", { needs: "create", if: "always()" }),
    },
  });
  const warnings = async (flags: string) =>
    (await krt(`workflow run -f ${file} ${flags}`)).err.split("\n").filter((line) => line.startsWith("Warning"));

  expect(await warnings("--job create")).toEqual([
    "Warning: --job leaves out job destroy, which cleans up after create. To run it, add --job destroy.",
  ]);
  expect(await warnings("--job lint")).toEqual([]);

  await krt(`workflow run -f ${file} --trial --name stack-1 --follow`);
  expect(await warnings("--reuse stack-1 --job publish")).toEqual([]);
  expect(await warnings("--reuse stack-1 --job publish --rerun create")).toHaveLength(1);
  expect(await warnings("--job create --job destroy")).toEqual([]);
});
