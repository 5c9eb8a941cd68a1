import { Readable } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 4 } } }));
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const krt = (args: string[], input = "") =>
  krtInProcess(cluster.cluster.kubeconfig, args, {
    input: { isTerminal: false, open: () => ({ bytes: Readable.from([Buffer.from(input)]), close() {} }) },
  });

const batchJob = (items: string, run = 'echo "<$1>"'): JobSpec => ({ "runs-on": "bash", batch: { items, run } });

/** Returns the phase of each job, with the output of its items or the reason why it has no Batch. */
async function outcomes(name: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const [id, { phase, batchName, message }] of Object.entries(
    (await cluster.workflowFinished(name)).status?.jobs ?? {},
  )) {
    found[id] = `${phase}: ${batchName === undefined ? message : (await krt(["batch", "results", batchName])).out}`;
  }

  return found;
}

test("a batch job reads lines as krt map does, and splits a JSON array", async () => {
  const jobs = {
    lines: batchJob("a\r\n\n \nb\rc\n"),
    json: batchJob('[\n "a\\nb",\n 9007199254740993,\n {"c": [1, 2]}\n]\n'),
    expression: batchJob(`\${{ toJSON(fromJSON('["a","b"]')) }}`),
    blank: batchJob(`\${{ '' }}\n`),
    none: batchJob("[]"),
    python: batchJob("['a', 'b']"),
  };
  await cluster.create(workflowRuns, workflowRun("lists", jobs));
  expect(await outcomes("lists")).toEqual({
    lines: "Succeeded: <a>\n<b>\n<c>\n",
    json: 'Succeeded: <a\nb>\n<9007199254740993>\n<{"c":[1,2]}>\n',
    expression: "Succeeded: <a>\n<b>\n",
    blank: expect.stringContaining("Failed: batch.items is empty"),
    none: expect.stringContaining("Failed: batch.items is empty"),
    python: expect.stringContaining("is not valid JSON"),
  });
});

test("the script of a batch job stops at a failed command as a step does, in the language of its Runtime", async () => {
  const jobs = {
    plain: batchJob("a", "echo before\nfalse\necho after"),
    shebang: batchJob("a", "#!/bin/sh\necho before\nfalse | true\necho after"),
    pipe: batchJob("a", "false | true\necho after"),
    late: { ...batchJob("a", "console.log(process.argv[2])"), "runs-on": "late" },
  };
  const spec = { jobs, defaults: { run: { shell: "bash" } } };
  const metadata = { name: "errors", namespace };
  await cluster.create(workflows, { metadata, spec });
  await cluster.create(workflowRuns, { metadata, spec: { workflowRef: { name: "errors" } } });
  await cluster.until(workflowRuns, "errors", ({ status }) => status?.jobs?.late?.reason === "RuntimeNotFound");
  await cluster.create(runtimes, {
    ...bashRuntime({ server: { interpreter: "node" } }),
    metadata: { name: "late", namespace },
  });
  expect(await outcomes("errors")).toEqual({
    plain: "Failed: before\n",
    shebang: "Failed: before\n",
    pipe: "Failed: ",
    late: "Succeeded: a\n",
  });
  const job = (await cluster.workflowFinished("errors")).status?.jobs?.plain;
  expect(job?.message).toContain(`krt batch results ${job?.batchName} --failed`);
});

test("krt batch results --follow fails unless the Batch succeeds, and reports the items that did not finish", async () => {
  await krt(["map", "-d", "--name", "failing", "test", "a", "="], "a\rb\r");
  expect(await krt(["batch", "results", "failing", "--follow", "-o", "json"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("Batch failing: 1 succeeded, 1 failed.\n"),
  });
  expect(await krt(["batch", "results", "failing", "--failed"])).toMatchObject({ code: 0 });
  await krt(["map", "-d", "--name", "cancelled", "sleep"], "300");
  await krt(["batch", "cancel", "cancelled"]);
  const err = expect.stringMatching(/1 did not finish\.\n.*cancel/);
  expect(await krt(["batch", "results", "cancelled", "--follow"])).toMatchObject({ code: 1, err });
  expect(await krt(["batch", "results", "cancelled"])).toMatchObject({ code: 0, err });
});

test("krt cancel cancels a Batch, and names the command for a WorkflowRun", async () => {
  await krt(["map", "-d", "--name", "slow", "sleep"], "300");
  expect(await krt(["cancel", "batch/slow"])).toMatchObject({ code: 0, out: "Batch slow is being cancelled\n" });
  expect((await krt(["batch", "results", "slow", "--follow"])).err).toContain("1 did not finish");
  expect((await krt(["cancel", "wfr/ci"])).err).toContain("krt workflow stop ci");
});

test("krt map --expand replaces placeholders as GNU parallel does", async () => {
  // The output of GNU parallel 20221122 for the same command.
  const lines = [
    "d/a.tar.gz|d/a.tar|a.tar.gz|d|a.tar|1",
    ".bashrc||.bashrc|.||2",
    "d.e/f|d.e/f|f|d.e|f|3",
    "/a.|/a|a.|/|a|4",
    "/|/||/||5",
    "a//b//|a//b//||a||6",
    "it's */$(id) {}.x|it's */$(id) {}|$(id) {}.x|it's *|$(id) {}|7",
  ];
  const items = lines.map((line) => line.split("|")[0]).join("\n");
  expect(await krt(["map", "-k", "--expand", "echo", "{}|{.}|{/}|{//}|{/.}|{#}"], items)).toMatchObject({
    code: 0,
    out: `${lines.join("\n")}\n`,
  });
});

test.each([
  [["-I", "@@", "echo", "'{}'", "{@@}"], "$a", "'{}' {$a}\n", /^$/],
  [["-I@@", "echo", "{}"], "a", "{} a\n", /^$/],
  [["echo", "{#}"], "a", "{#} a\n", /use --expand/],
  [["echo"], '["a","b"]', '["a","b"]\n', /looks like one JSON array/],
])("krt map %j for the input %j prints %j", async (args, input, out, err) => {
  expect(await krt(["map", ...args], input)).toEqual({ code: 0, out, err: expect.stringMatching(err) });
});
