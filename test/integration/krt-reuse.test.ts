import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isArchived } from "#api/archive/state.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { apiVersion } from "#api/labels.ts";
import { runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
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
const getRun = (name: string) => cluster.client.of(workflowRuns).get({ name, namespace });
const namesOf = ({ items }: { items: readonly { metadata: { name: string } }[] }) =>
  items.map(({ metadata }) => metadata.name);
const runNames = async () => namesOf(await cluster.client.of(workflowRuns).list({ namespace }));

/** A folder with a workflow file, whose jobs record that they ran. */
async function project(name: string) {
  const folder = join(cluster.directory, name);
  const trace = `${folder}.trace`;
  const file = join(folder, "workflow.yaml");
  await mkdir(folder);
  await writeFile(trace, "");
  const write = (path: string, text: string) => writeFile(join(folder, path), text);

  return {
    file,
    write,
    define: (spec: WorkflowSpec) =>
      write("workflow.yaml", JSON.stringify({ apiVersion, kind: "Workflow", metadata: { name }, spec })),
    job: (id: string, run: string, more: JobSpec = {}): JobSpec => ({
      "runs-on": "bash",
      steps: [{ name: "work", run: `echo ${id} >> ${trace}; ${run}` }],
      ...more,
    }),
    /** Returns the jobs that have run since the last call. */
    async ran() {
      const text = await readFile(trace, "utf8");
      await writeFile(trace, "");
      return text.split("\n").filter(Boolean);
    },
  };
}

test("an author edits a draft until it passes, always with the same command", async () => {
  const { file, write, define, job, ran } = await project("draft");
  await define({
    source: { path: "." },
    jobs: { load: job("load", "echo loading"), report: job("report", "bash report.sh", { needs: ["load"] }) },
  });
  await write("report.sh", "exit 3");
  const first = await krt(`workflow run -f ${file} --name draft-1 --follow`);
  const command = `krt workflow run -f ${file} --reuse draft-1 -n ${namespace}`;
  expect(first).toMatchObject({ code: 1, out: expect.stringContaining(command) });
  expect(await ran()).toEqual(["load", "report"]);

  const { out: details } = await krt("workflow describe draft-1");
  expect(details).toContain(`To debug job report in a shell, use \`krt workflow exec draft-1 -n ${namespace}\`.`);
  expect(details).toContain(`use \`krt workflow retry draft-1 --from-failed-step -n ${namespace}\`.`);

  const mistakes = {
    "draft-1 --rerun laod": [2, '--rerun: the workflow has no job "laod"', "Did you mean load?"],
    "draft-1 --keep laod": [2, '--keep: the workflow has no job "laod"', "Did you mean load?"],
    "draft-1 --rerun load.1": [2, '--rerun takes a whole job, not the matrix instance "load.1"', "Use --rerun load."],
    "draft-1 --job load.1": [2, '--job takes a whole job, not the matrix instance "load.1"', "Use --job load."],
    "draft-1 --rerun load --keep load": [
      2,
      '--keep: job "load" is also selected to run',
      "Remove it from one of the lists.",
    ],
    draft: [
      5,
      '--reuse: "draft" is a Workflow, not a WorkflowRun',
      "To reuse its latest run, use --reuse draft@latest.",
    ],
  };
  for (const [flags, [code, message, advice]] of Object.entries(mistakes)) {
    const result = await krt(`workflow run -f ${file} --reuse ${flags}`);
    expect(result).toEqual({ code, out: "", err: `krt: ${message}\n     ${advice}\n` });
  }

  const retry = await krt("workflow retry draft-1 --dry-run");
  expect(retry.out).toContain("the trial ignores later edits");
  expect(retry.out).toContain(command);

  await write("report.sh", "exit 4");
  await write("odd\u202ename", "");
  const before = await runNames();
  const preview = await krt(`workflow run -f ${file} --reuse draft@latest --keep load --dry-run`);
  const warning = "Warning: changes to odd\\u202ename may affect the kept result of job load.";
  const plan = [
    "Reusing WorkflowRun draft-1:",
    "  keep  load    it succeeded in draft-1; you chose to keep it",
    "  run   report  it failed in draft-1",
    "Changed files: odd\\u202ename and report.sh",
    "Secrets and images are not compared.",
    warning,
  ].join("\n");
  expect(preview, preview.err).toMatchObject({
    code: 0,
    out: expect.stringContaining(`${plan}\nTo run it, add --rerun load, and remove --keep load.`),
  });
  expect(await runNames()).toEqual(before);
  const temporaryRuns = async () =>
    namesOf(await cluster.client.of(runs).list({ namespace })).filter((name) => name.startsWith("reuse-dry-run"));
  await expect.poll(temporaryRuns).toEqual([]);

  const second = await krt(`workflow run -f ${file} --reuse draft@latest --keep load --name draft-2 --follow`);
  const briefPlan = plan.replace(/Secrets .*\n/, "");
  expect(second).toMatchObject({ code: 1, out: expect.stringContaining(briefPlan) });
  expect(second.out).toContain(`krt workflow run -f ${file} --reuse draft-2 --rerun load -n ${namespace}`);
  expect(second.out).toContain("load Succeeded (kept from draft-1)");
  expect(second.out).toContain("1/2 jobs, 1 failed  1 kept");
  expect(second.out.split("1 kept").at(-1)).toContain(warning);
  expect(second.out).not.toMatch(/loading|compare-source/);
  expect(await ran()).toEqual(["report"]);

  const rejected = await krt(`workflow run -f ${file} --reuse draft@latest --keep report --name draft-3`);
  expect(rejected).toMatchObject({ code: 1, err: expect.stringContaining("cannot keep job report") });

  await write("report.sh", "true");
  const last = await krt(`workflow run -f ${file} --reuse draft@latest --keep load --name draft-4 --follow`);
  expect(last).toMatchObject({ code: 0, err: expect.stringContaining("so draft-2 is reused") });
  expect(await ran()).toEqual(["report"]);
  expect((await krt("workflow describe draft-4")).out).toMatch(/keep +load +it succeeded in draft-1/);
  expect(namesOf(await cluster.client.of(workflows).list({ namespace }))).not.toContain("draft");
});

test("a job runs if a file that it has read has changed, and other edits cause no warning", async () => {
  const { file, write, define, job, ran } = await project("chain");
  const defineWith = (script: string) =>
    define({
      source: { path: "." },
      jobs: { load: job("load", "true"), convert: job("convert", "bash convert.sh"), report: job("report", script) },
    });
  await write("convert.sh", ". ./money.sh");
  await write("money.sh", "cat *.rate");
  await write("euro.rate", "1.1");
  await defineWith("exit 3");
  await krt(`workflow run -f ${file} --name chain-1 --follow`);
  await ran();

  await write("euro.rate", "1.2");
  await defineWith("true");
  const { code, out } = await krt(`workflow run -f ${file} --reuse chain-1 --follow`);
  expect(code).toBe(0);
  expect(out).toContain("it read euro.rate, which has changed");
  expect(out).not.toContain("Warning");
  expect((await ran()).sort()).toEqual(["convert", "report"]);
});

test("an archived run continues with its time and inputs, and never from a trial", async () => {
  const { file, define, job, ran } = await project("nightly");
  const deploy = async (script: string) => {
    const jobs = { load: job("load", "true"), report: job("report", script, { needs: ["load"] }) };
    await define({ inputs: { region: { type: "string", required: true } }, jobs });
    expect(await krt(`workflow deploy -f ${file}`)).toMatchObject({ code: 0 });
  };

  await deploy("exit 3");
  const inherited = { scheduledTime: "2026-01-01T00:00:00Z", inputs: { region: "eu" } };
  const spec = { workflowRef: { name: "nightly" }, ...inherited };
  await cluster.create(workflowRuns, { metadata: { name: "nightly-1", namespace }, spec });
  await cluster.until(workflowRuns, "nightly-1", isArchived);
  await krt("workflow delete nightly-1");
  await expect.poll(runNames).not.toContain("nightly-1");
  const archived = await krt("workflow get nightly-1");
  expect(archived.out).toContain("After you fix the cause and deploy the fix, continue");
  expect(archived.out).not.toContain("workflow exec");
  await ran();
  await deploy("true");

  const trial = await krt("workflow run --reuse nightly@latest --job report --name nightly-2 --follow");
  expect(trial).toMatchObject({ code: 0 });
  expect((await getRun("nightly-2")).spec).toMatchObject({ trial: {}, onlyJobs: ["report"], ...inherited });
  expect(await ran()).toEqual(["report"]);

  const before = await runNames();
  const rejections = {
    "nightly --reuse nightly-2": "nightly-2 is a trial",
    "--reuse nightly-1 --rerun lod": '--rerun: the workflow has no job "lod"',
    "--reuse nightly-1 --keep load.0": "Use --keep load.",
    "--reuse nightly": "use --reuse nightly@latest",
    "--reuse nightly-1 --rerun load --keep load": '--keep: job "load" is also selected to run',
    "--reuse nightly-1 --set zone=a": "invalid inputs for Workflow nightly",
    "--reuse absent@latest": 'found no runs of Workflow "absent" to reuse',
    "nightly --rerun load": "--rerun requires --reuse",
    "nightly --dry-run": "--dry-run requires --reuse",
  };
  for (const [flags, message] of Object.entries(rejections))
    expect((await krt(`workflow run ${flags}`)).err).toContain(message);
  for (const flags of ["--reuse absent", "nightly --reuse nightly-2", "--reuse nightly-1 --keep report --dry-run"])
    expect(await krt(`workflow run ${flags}`), flags).toMatchObject({ code: 5 });
  expect(await runNames()).toEqual(before);

  expect((await krt("workflow run --reuse nightly@latest --dry-run")).out).toMatch(/keep +load +it succeeded/);
  const continued = await krt("workflow run --reuse nightly@latest --name nightly-3");
  expect(continued).toMatchObject({ code: 0, out: "nightly-3\n" });
  expect(continued.err).toMatch(/Reusing WorkflowRun nightly-1:\n +keep +load/);
  expect(continued.err).toContain("\nScheduled time: 2026-01-01T00:00:00Z (inherited from nightly-1)\n");
  expect(await cluster.workflowFinished("nightly-3")).toMatchObject({ spec, status: { phase: "Succeeded" } });
  expect(await ran()).toEqual(["report"]);

  expect(await krt(`workflow run -f ${file} --reuse nightly-2 --rerun report --name nightly-4`)).toMatchObject({
    code: 0,
    err: expect.stringContaining("Starting a trial"),
  });
});

test("--job runs a job and its needs as a trial, without the Runtimes of the other jobs", async () => {
  const { file, define, job, ran } = await project("partial");
  await define({
    source: { path: "." },
    jobs: {
      build: job("build", "true"),
      test: job("test", "true", { needs: ["build"] }),
      publish: job("publish", "true", { needs: ["build"], "runs-on": "absent" }),
    },
  });

  expect(await krt(`workflow run -f ${file} --job test --follow`)).toMatchObject({ code: 0 });
  expect(await ran()).toEqual(["build", "test"]);
  expect((await krt(`workflow run -f ${file} --job tset`)).err).toMatch(/no job "tset"\s+Did you mean test\?/);
  expect((await krt(`local run ${file} --job test --dry-run`)).out).toContain("publish is left out");
  expect((await krt(`local run ${file} --reuse partial@latest`)).err).toContain("krt local up");
});

test("a gate asks after a change to a file whose name the deciding job computes", async () => {
  const { file, write, define, job, ran } = await project("migrate");
  const change = '"$(ls | grep change)"';
  const inspect = job("inspect", `echo "drops=$(grep -c DROP ${change})" >> "$KRUNTIME_OUTPUTS"`, {
    outputs: { drops: "${{ steps.work.outputs.drops }}" },
  });
  const apply = job("apply", `grep -q ";" ${change}`, { needs: ["inspect"] });
  const gate = { name: "approve", if: "needs.inspect.outputs.drops != '0'", suspend: {} };
  await define({
    source: { path: "." },
    jobs: { inspect, apply: { ...apply, steps: [gate, ...(apply.steps ?? [])] } },
  });

  await write("change-42.sql", "ALTER TABLE orders ADD note text");
  expect(await krt(`workflow run -f ${file} --name migrate-1 --follow`)).toMatchObject({ code: 1 });
  expect(await ran()).toEqual(["inspect", "apply"]);

  await write("change-42.sql", "DROP TABLE orders;");
  const kept = await krt(`workflow run -f ${file} --reuse migrate-1 --keep inspect --dry-run`);
  expect(kept.code).not.toBe(0);
  expect(kept.err).toContain("cannot keep job inspect, because change-42.sql has changed");

  await krt(`workflow run -f ${file} --reuse migrate-1 --name migrate-2`);
  const phaseOfApply = async () => (await getRun("migrate-2")).status?.jobs?.apply?.phase;
  await expect.poll(phaseOfApply, { timeout: 60_000 }).toMatch(/Suspended|Succeeded|Failed/);
  expect(await phaseOfApply()).toBe("Suspended");
  expect(await ran()).toEqual(["inspect"]);
});
