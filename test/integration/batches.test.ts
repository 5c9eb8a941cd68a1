import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { BatchSpec } from "#api/kinds/batch.ts";
import { apiVersion } from "#api/labels.ts";
import { batches, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { type BatchWork, type Cluster, connect } from "#sdk/index.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let sdk: Cluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 4 } } }));
  await cluster.ready("bash", 1);
  sdk = await connect({ kubeconfig: cluster.cluster.kubeconfig });
});
afterAll(async () => {
  await sdk?.close();
  await cluster?.stop();
});

const map = (items: unknown[] | number, work: BatchWork) =>
  Array.fromAsync(sdk.map(items, { runtime: "bash", ...work }));
const krt = (args: string[], input: string | Buffer = "") =>
  krtInProcess(cluster.cluster.kubeconfig, args, {
    input: { isTerminal: false, open: () => ({ bytes: Readable.from([Buffer.from(input)]), close() {} }) },
  });
async function file(name: string, text: string): Promise<string> {
  await writeFile(join(cluster.directory, name), text);
  return join(cluster.directory, name);
}

test("an item is always one argument, and never shell code", async () => {
  const items = ["a b", "it's", '"$HOME"', "$(echo x); `echo y`", "two\nlines", "", "-n", "{}", "$&", "\\", "é"];
  const results = await map(items, { args: ["printf", "%s|%s", "<{}>", "{}"] });
  expect(results.map(({ stdout }) => stdout)).toEqual(items.map((item) => `<${item}>|${item}`));
  expect(await map(["a\0b", { a: 1 }], { args: ["echo"] })).toMatchObject([
    { error: { reason: "InvalidItem" } },
    { stdout: '{"a":1}\n' },
  ]);
});

test("krt map --isolated and a batch job with isolation: Pod run their chunks in isolated Pods", async () => {
  // Without shared Pods, only isolated Runs can start.
  await cluster.create(runtimes, bashRuntime({ replicas: 0, isolatedPods: { max: 2 } }, "apart"));
  expect(await krt(["map", "-r", "apart", "--isolated", "--", "echo"], "a\n")).toMatchObject({ out: "a\n" });

  const batch = { completions: 1, artifacts: true, run: "touch file" };
  await cluster.create(workflowRuns, workflowRun("apart", { each: { "runs-on": "apart", isolation: "Pod", batch } }));
  const { status } = await cluster.until(workflowRuns, "apart", ({ status }) => status?.completionTime !== undefined);
  expect(status?.phase).toBe("Succeeded");

  const shared = workflowRun("shared", { each: { "runs-on": "apart", isolation: "None", batch } });
  await expect(cluster.create(workflowRuns, shared)).rejects.toThrow("cannot set isolation to None");
});

test("map rejects an item inside the code of a shell", async () => {
  await expect(map(["$(id)"], { args: ["sh", "-c", "echo {}"] })).rejects.toThrow("{} is inside the code of sh -c");
});

test("a command is always a program, and never a built-in command of the shell that starts it", async () => {
  const results = await map(["cd", "true", "exit", "./true", "", "false", "ls"], { args: ["{}"], parallelism: 1 });
  expect(results.map(({ exitCode }) => exitCode)).toEqual([127, 0, 127, 127, expect.toBeOneOf([126, 127]), 1, 0]);
});

test("a script's result has its exit code, outputs and bounded output", async () => {
  const script = `echo "n=$KRUNTIME_INDEX" >> "$KRUNTIME_OUTPUTS"; echo "$WORD" >&2; head -c "$1" /dev/zero | tr '\\0' x; exit $(($1 == 1))`;
  expect(await map([2, 1, 300_000], { script, env: { WORD: "oops" }, parallelism: 1 })).toEqual([
    { index: 0, exitCode: 0, outputs: { n: "0" }, stdout: "xx", stderr: "oops\n" },
    {
      index: 1,
      exitCode: 1,
      outputs: { n: "1" },
      stdout: "x",
      stderr: "oops\n",
      error: { reason: "ExitNonZero", message: "exit code 1", item: "1" },
    },
    {
      index: 2,
      exitCode: 0,
      outputs: { n: "2" },
      stdout: "x".repeat(256 * 1024),
      stderr: "oops\n",
      truncated: true,
      error: { reason: "OutputsTooLarge", message: expect.stringContaining("was cut off at 256 KiB") },
    },
  ]);
});

test("a line break in an item adds no output", async () => {
  const script = 'echo "title=$1" >> "$KRUNTIME_OUTPUTS"';
  expect(await map(["Fix\nrisky=false", "C:\\new=1"], { script })).toMatchObject([
    { error: { reason: "OutputsInvalid", message: expect.stringContaining("would add an entry") } },
    { outputs: { title: "C:\\new=1" } },
  ]);
});

test("a failed item is retried, and an item that hangs times out", async () => {
  const script = '[ -e "seen-$1" ] || { touch "seen-$1"; exit 1; }';
  expect(await map(2, { script, backoffLimitPerIndex: 3 })).toMatchObject([
    { exitCode: 0, attempts: 2 },
    { exitCode: 0, attempts: 2 },
  ]);
  expect(await map([300], { args: ["sleep"], itemTimeoutSeconds: 0.1 })).toMatchObject([
    { error: { reason: "Timeout" } },
  ]);
});

test.each([
  ["main.py", "import os\ndef handle(n):\n  print(n)\n  if n == 1: os._exit(9)\n  return [n]"],
  ["main.mjs", "export const handle = async (n) => { console.log(n); if (n === 1) process.exit(9); return [n]; };"],
])("an item that kills the process of the handler in %s fails alone", async (name, text) => {
  const folder = join(cluster.directory, `folder-${name}`);
  await mkdir(folder);
  await writeFile(join(folder, name), text);
  expect(await map(3, { code: folder, parallelism: 1 })).toMatchObject([
    { value: [0], stdout: "0\n" },
    { error: { reason: "WorkerFailed", message: expect.stringContaining("code 9") }, stdout: "1\n" },
    { value: [2], stdout: "2\n" },
  ]);
});

test("a long list is uploaded, and every index has one result when every second item fails and a Pod is lost", async () => {
  const items = Array.from({ length: 20_000 }, (_, index) => `item number ${index}`);
  const gate = join(cluster.directory, "open");
  const code = await file(
    "half.py",
    `import os, time\ndef handle(item, context):\n  while context.index == 15000 and not os.path.exists("${gate}"): time.sleep(0.05)\n  if context.index % 2: raise ValueError()\n  return item`,
  );
  const { name } = await sdk.submitBatch(items, { runtime: "bash", code, parallelism: 2 });
  const streamed = Array.fromAsync(sdk.batchResults(name, { ordered: false }));
  const { spec } = await cluster.until(batches, name, ({ status }) => (status?.succeeded ?? 0) > 5000);
  expect(spec.items).toHaveProperty("upload");
  for (const pod of await cluster.pods("bash")) await cluster.killPod(pod.metadata.name);
  await writeFile(gate, "");
  const expected = items.map((item, index) => [index, index % 2 ? undefined : item]);
  expect((await streamed).sort((a, b) => a.index - b.index).map(({ index, value }) => [index, value])).toEqual(
    expected,
  );
  expect((await Array.fromAsync(sdk.batchResults(name))).map(({ index, value }) => [index, value])).toEqual(expected);
  const { status } = await cluster.get(batches, name);
  expect(status).toMatchObject({
    phase: "Failed",
    failed: 10_000,
    failedIndexes: expect.stringMatching(/^1,3,5,.*,\.\.\.$/),
  });
  expect(JSON.stringify(status).length).toBeLessThan(12_000);
}, 180_000);

test("krt map prints each item's output and a summary, and a retry runs only the failed items", async () => {
  const log = join(cluster.directory, "ran");
  const script = await file(
    "work.sh",
    `echo "$1" >> ${log}; echo "out $1"; [ "$1" != b ] || [ "$(grep -c b ${log})" = 2 ]`,
  );
  const first = await krt(["map", "--name", "letters", "-k", "--file", script], "a\r\nb\nc");
  expect(first).toMatchObject({ code: 1, out: "out a\nout b\nout c\n" });
  expect(first.err).toContain("Batch letters: 2 succeeded, 1 failed.\n  item 1 (b): out b (exit code 1)\n");
  expect((await krt(["batch", "retry", "letters"])).out).toBe("Batch letters is being retried\n");
  expect(await krt(["batch", "results", "letters", "--follow"])).toEqual({ code: 0, out: first.out, err: "" });
  expect((await readFile(log, "utf8")).split("\n").sort().join("")).toBe("abbc");
  expect((await krt(["batch", "results", "letters", "--indexes", "3"])).err).toContain("from 0 to 2");
});

test("krt map prints return values exactly, and rejects bad input", async () => {
  const code = await file("power.py", "def handle(n): return 2 ** n + 1");
  const args = ["map", "-r", "bash", "--json", "--file", code, "--handler", "handle"];
  expect(await krt(args, "64\n")).toMatchObject({ code: 0, out: "18446744073709551617\n" });
  expect(await krt(args, "1\nnope\n")).toMatchObject({
    code: 2,
    err: expect.stringContaining("line 2 is not valid JSON"),
  });
});

test.each([
  ["a byte order mark and CRLF", Buffer.from("\uFEFF1\r\n2\r\n")],
  ["UTF-16", Buffer.from("\uFEFF1\n2\n", "utf16le")],
  ["empty lines", Buffer.from("\n1\n\r\n\n2\n\n")],
])("krt map reads a list with %s as it reads a clean list", async (_, input) => {
  for (const flags of [[], ["--json"]]) {
    expect(await krt(["map", "-k", ...flags, "echo", "<{}>"], input)).toEqual({ code: 0, out: "<1>\n<2>\n", err: "" });
  }
});

test.each([
  [["seq", "100000{}"], "was cut off at 256 KiB"],
  [["printf", "\\377{}"], "is not UTF-8"],
])("krt map fails if it cannot print the whole output of %j", async (command, message) => {
  for (const flags of [[], ["-o", "json"]]) {
    const result = await krt(["map", ...flags, ...command], "0");
    expect(result).toMatchObject({ code: 1, err: expect.stringContaining(message) });
  }
});

test("a long log on standard error does not fail krt map", async () => {
  expect(await krt(["map", "--", "sh", "-c", 'seq 100000 >&2; echo "$0"'], "a")).toMatchObject({
    code: 0,
    out: "a\n",
    err: expect.stringContaining("the middle of the output was left out"),
  });
});

test("krt explains a Batch that cannot start", async () => {
  const spec = { runtime: "bsh", args: ["true"], completions: 1 };
  await cluster.create(batches, { metadata: { name: "lost", namespace }, spec });
  await cluster.until(batches, "lost", ({ status }) => status?.reason !== undefined);
  expect((await krt(["explain", "batch/lost"])).out).toContain("RuntimeNotFound: Runtime bsh does not exist");
  expect((await krt(["logs", "batch/lost"])).err).toContain("krt batch results lost");
});

test("a Batch stops when too many items fail, and leaving the loop cancels it", async () => {
  await expect(map(100_000, { args: ["false"], maxFailedIndexes: 2 })).rejects.toMatchObject({
    batch: { phase: "Failed", reason: "MaxFailedIndexesExceeded" },
  });
  for await (const _ of sdk.map([0, 300], { args: ["sleep"] }, { name: "left" })) break;
  expect(await sdk.waitForBatch("left")).toMatchObject({ phase: "Cancelled", completedIndexes: "0" });
});

test("a Batch is a job of a workflow, and is cancelled when the workflow stops", async () => {
  const steps = [{ name: "list", run: `printf 'items<<END\\na\\nb\\nEND\\n' >> "$KRUNTIME_OUTPUTS"` }];
  const items = `\${{ needs.list.outputs.items }}`;
  await cluster.create(
    workflowRuns,
    workflowRun("flow", {
      list: { "runs-on": "bash", steps, outputs: { items: `\${{ steps.list.outputs.items }}` } },
      each: { "runs-on": "bash", needs: "list", env: { WORD: "item" }, batch: { items, run: 'echo "$WORD $1"' } },
      last: {
        "runs-on": "bash",
        needs: "each",
        batch: { items: `\${{ needs.each.outputs.succeeded }}00`, run: 'sleep "$1"' },
      },
    }),
  );
  const { status } = await cluster.until(
    workflowRuns,
    "flow",
    (run) => run.status?.jobs?.last?.startTime !== undefined,
  );
  expect(status?.jobs?.each).toMatchObject({ phase: "Succeeded", startTime: expect.any(String) });
  const results = await Array.fromAsync(sdk.batchResults(status?.jobs?.each?.outputs?.batch ?? ""));
  expect(results.map(({ stdout }) => stdout)).toEqual(["item a\n", "item b\n"]);
  expect((await krt(["logs", "wfr/flow", "--job", "each"])).err).toContain(
    `batch results ${status?.jobs?.each?.batchName}`,
  );
  await sdk.stopWorkflowRun("flow");
  expect((await cluster.workflowFinished("flow")).status?.jobs?.last?.phase).toBe("Cancelled");
  expect(await sdk.getBatch(status?.jobs?.last?.batchName ?? "")).toMatchObject({ phase: "Cancelled" });
});

test.each<[Partial<BatchSpec>, RegExp]>([
  [{ workspace: { name: "files" } }, /cannot use a workspace/],
  [{ handler: "main.handle" }, /handler cannot be combined/],
  [{ items: { inline: "a\nb" } }, /spec.completions.*2 lines/],
  [{ items: { inline: "a", format: "JSON" } }, /line 1 is not valid JSON/],
  [{ env: [{ name: "HOME", value: "/" }] }, /spec.env/],
  [{ completions: 1_000_001 }, /spec.completions/],
])("a Batch with %j is rejected", async (change, message) => {
  const spec = { runtime: "bash", args: ["true"], completions: 1, ...change };
  await expect(cluster.create(batches, { metadata: { name: "bad", namespace }, spec })).rejects.toThrow(message);
});

test.each(["maxFailedIndex", "name"])("the SDK rejects the unknown field %s instead of dropping it", async (field) => {
  const work = { args: ["true"], [field]: 1 };
  await expect(sdk.submitBatch(1, work)).rejects.toThrow(`unknown field "spec.${field}"`);
  await expect(map(1, work)).rejects.toThrow(`unknown field "spec.${field}"`);
});

test("krt map explains that UTF-16 needs a byte order mark", async () => {
  const { code, err } = await krt(["map", "--", "echo"], Buffer.from("a\r\nb\r\n", "utf16le"));
  expect(code).not.toBe(0);
  expect(err).toContain("UTF-16 without a byte order mark");
});

test("only the controller can create a chunk", async () => {
  const chunk = { number: 0, attempt: 1, indexes: "0", timeSliceMs: 1 };
  const run = bashRun("posing", "true", { mode: { task: { chunk } } });
  await expect(cluster.create(runs, run)).rejects.toThrow("only the Runs of a Batch");
  const ownerReferences = [{ apiVersion, kind: "Batch", name: "letters", uid: "1", controller: true }];
  await expect(cluster.create(runs, { ...run, metadata: { ...run.metadata, ownerReferences } })).rejects.toMatchObject({
    code: 403,
  });
});
