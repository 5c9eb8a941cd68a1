/** Runs one table of handlers and values as a Function and as a Batch, which must agree. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims, secrets } from "#kube/builtin.ts";
import { type BatchWork, type Cluster, connect } from "#sdk/index.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";

let cluster: TestCluster;
let sdk: Cluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(secrets, { metadata: { name: "db", namespace }, stringData: { user: "admin" } });
  await cluster.create(runtimes, bashRuntime({ secrets: ["db"], capacity: { resources: { runs: 16 } } }));
  await cluster.ready("bash", 1);
  sdk = await connect({ kubeconfig: cluster.cluster.kubeconfig });
});
afterAll(async () => {
  await sdk?.close();
  await cluster?.stop();
});

let names = 0;
const newPath = () => join(cluster.directory, `file-${names++}`);

async function map(extension: string, source: string, items: readonly unknown[] | number, work: BatchWork = {}) {
  const directory = newPath();
  const code = `${directory}/main.${extension}`;
  await mkdir(directory);
  await writeFile(code, source);
  return Array.fromAsync(sdk.map(items, { runtime: "bash", code, parallelism: 1, ...work }));
}

/** Returns the value, or `{ failed: message }`, for each input. */
type Runner = (extension: string, source: string, inputs: readonly unknown[]) => Promise<unknown[]>;

const asBatch: Runner = async (extension, source, inputs) =>
  (await map(extension, source, inputs)).map(({ error, value, stdout }) =>
    error ? { failed: error.message } : extension === "sh" ? stdout : value,
  );

const asFunction: Runner = async (extension, inline, inputs) => {
  const name = `handler-${names++}`;
  await sdk.deployFunction(name, {
    runtime: "bash",
    source: { inlinePath: `main.${extension}`, inline },
    mode: { function: { handler: "main.handle", parallelism: 1, callTimeout: "2m" } },
  });
  const results: unknown[] = [];
  for (const input of inputs)
    results.push(await sdk.callFunction(name, input).catch((error: Error) => ({ failed: error.message })));
  await sdk.deleteFunction(name);
  return results;
};

const fails = (message: string) => ({ failed: expect.stringContaining(message) });
const exact = [
  2n ** 64n + 1n,
  { id: -9007199254740993n, text: "9007199254740993" },
  1234567890123456800n,
  1e20,
  0.1 + 0.2,
  "é😀\u2028\ud800\0",
];

const javascript: Record<string, unknown> = {
  undefined: null,
  "({ a: undefined, b: [undefined], method() {} })": { b: [null] },
  "2n ** 64n": 2n ** 64n,
  "new Map([[1, new Set([Float32Array.of(0.5)])]])": { 1: [[0.5]] },
  "[new Date(0), new URL('a:b'), Object(1), Object.create(null)]": ["1970-01-01T00:00:00.000Z", "a:b", 1, {}],
  "Object.assign(new RangeError('no'), { code: 7 })": { name: "RangeError", message: "no", code: 7 },
  "new (class Point { x = 1 })()": { x: 1 },
  "(async function* () { yield 1; yield 2n ** 64n; })()": [1, 2n ** 64n],
  "(function* () { yield 1; throw new Error('late'); })()": fails("late"),
  "({ mean: 0 / 0 })": fails('NaN in the field "mean"'),
  "[Infinity]": fails("Infinity"),
  "new Date('never')": fails("invalid Date"),
  "[Promise.resolve(1)]": fails("Promise"),
  "/a/": fails("RegExp"),
  "[new Blob(['a'])]": fails("Blob"),
  "[() => 1]": fails("function"),
  "new (class Money { #cents = 1 })()": fails("Money"),
  "new Map([[1, 'a'], ['1', 'b']])": fails("distinct strings"),
  "new Map([[{}, 1]])": fails("distinct strings"),
  "((a) => (a.self = a))({})": fails("circular"),
  "Promise.reject({ code: 42 })": fails("{ code: 42 }"),
};

const python: Record<string, unknown> = {
  None: null,
  "{1: (2 ** 64, 0.1), None: True}": { 1: [2n ** 64n, 0.1], null: true },
  "(n for n in range(2))": [0, 1],
  "(1 // n for n in (1, 0))": fails("ZeroDivisionError"),
  "asyncio.sleep(0, 'done')": "done",
  "{1: 'a', '1': 'b'}": fails("distinct strings"),
  "float('nan')": fails("JSON"),
  "{1}": fails("set"),
  "[b'a']": fails("bytes"),
  "in_pool('fork')": 4,
  "in_pool('spawn')": 4,
  "in_pool('forkserver')": 4,
  "len(multiprocessing.Manager().list([1]))": 1,
};

const evaluators = {
  mjs: "export const handle = (event, dryRun = false) => dryRun || (event.code ? eval(event.code) : event.echo);",
  py: `import asyncio, concurrent.futures, multiprocessing
def square(n): return n * n
def in_pool(method):
  with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool: return pool.submit(square, 2).result()
def handle(event, dry_run=False): return dry_run or (eval(event["code"]) if "code" in event else event["echo"])`,
};

const leftovers = {
  mjs: (path: string) => `import { createWriteStream } from "node:fs"; import { gzipSync } from "node:zlib";
const file = createWriteStream("${path}", { flags: "a" });
setInterval(() => {}, 1000);
export const handle = (n) => void setTimeout(() => file.write(gzipSync(String(n))), 200);`,
  py: (path: string) => `import gzip, threading
file = gzip.open("${path}", "at")
threading.Thread(target=lambda: threading.Event().wait()).start()
def handle(n): file.write(str(n))`,
};

describe.concurrent.each([
  ["Function", asFunction],
  ["Batch", asBatch],
])("a handler in a %s", (_, run) => {
  test.each(["py", "mjs"] as const)("%s: its writes finish although it leaves something running", async (extension) => {
    const path = newPath();
    expect(await run(extension, leftovers[extension](path), [7])).toEqual([null]);
    await vi.waitFor(async () => expect(String(gunzipSync(await readFile(path)))).toBe("7"), 60_000);
  });

  test.each([
    ["mjs", javascript],
    ["py", python],
  ] as const)("%s: each value arrives exactly, is converted as documented, or fails", async (extension, table) => {
    const codes = Object.keys(table);
    const [echoed, ...results] = await run(extension, evaluators[extension], [
      { echo: exact },
      ...codes.map((code) => ({ code })),
    ]);
    expect(echoed).toEqual(exact);
    expect(Object.fromEntries(codes.map((code, at) => [code, results[at]]))).toEqual(table);
  });

  test("sh: loading adds nothing to the result, and does not run the file's main code", async () => {
    const source = `set -eu; echo loading; declare count=$#
handle() { n=$(cat); [ "$n" = 1 ]; echo "$count $n"; }
if [[ $BASH_SOURCE == "$0" ]]; then exit 9; fi`;
    expect(await run("sh", source, [1, 2])).toEqual(["0 1\n", fails("code 1")]);
  });
});

test("each item is called once, although the results fill several chunks", async () => {
  const calls = newPath();
  const source = `import { appendFileSync } from "node:fs";
export function handle(n) { appendFileSync("${calls}", "."); return "x".repeat(200_000); }`;
  const results = await map("mjs", source, 150);
  expect(results.map(({ error, value }) => error ?? String(value).length)).toEqual(Array(150).fill(200_000));
  expect(await readFile(calls, "utf8")).toHaveLength(150);
});

test("a retry that succeeded is not repeated, although the retries fill several chunks", async () => {
  const calls = newPath();
  const source = `import os
def handle(n):
  if not os.path.exists(f"${calls}-{n}"): raise ValueError(os.mkdir(f"${calls}-{n}"))
  with open("${calls}", "a") as file: file.write(".")
  return "x" * 250_000`;
  expect((await map("py", source, 90, { backoffLimitPerIndex: 1 })).filter(({ error }) => error)).toEqual([]);
  expect(await readFile(calls, "utf8")).toHaveLength(90);
});

test("a failure in the background fails the worker's last item", async () => {
  const source = `export const handle = () => void process.once("beforeExit", () => { throw new Error("disk full"); });`;
  expect(await map("mjs", source, 1)).toMatchObject([
    { error: { reason: "WorkerFailed" }, stderr: expect.stringContaining("disk full") },
  ]);
});

const env = [{ name: "DB_USER", valueFrom: { secretKeyRef: { name: "db", key: "user" } } }];

test("krt fails if masking changed the results that it prints", async () => {
  const { name } = await sdk.submitBatch(["badminton"], { args: ["echo"], env });
  expect(await krtInProcess(cluster.cluster.kubeconfig, ["batch", "results", name, "--follow"])).toMatchObject({
    code: 1,
    out: "b***ton\n",
    err: expect.stringContaining("item 0 contained the value of a Secret"),
  });
});

test("a Secret is an error in a return value, and in the standard output of an item that returns no value", async () => {
  const source = "export const handle = ([value, text]) => { process.stdout.write(text); return value; };";
  expect(
    await map(
      "mjs",
      source,
      [
        ["badminton", ""],
        [1, "admin"],
        [exact, ""],
        [null, "admin"],
      ],
      { env },
    ),
  ).toEqual([
    { index: 0, error: expect.objectContaining({ reason: "OutputsInvalid" }) },
    { index: 1, value: 1, stdout: "***", masked: ["stdout"] },
    { index: 2, value: exact },
    {
      index: 3,
      value: null,
      stdout: "***",
      masked: ["stdout"],
      error: expect.objectContaining({ reason: "OutputsInvalid" }),
    },
  ]);
});

test("a Secret in an output fails the item", async () => {
  const args = ["sh", "-c", 'echo "sport=$1" > "$KRUNTIME_OUTPUTS"', "sh"];

  expect(await Array.fromAsync(sdk.map(["badminton", "chess"], { args, env }))).toEqual([
    { index: 0, exitCode: 0, error: expect.objectContaining({ reason: "OutputsInvalid" }) },
    { index: 1, exitCode: 0, outputs: { sport: "chess" } },
  ]);
});

test("a value that is nested too deeply for clients fails only its item", async () => {
  const source = 'export const handle = (n) => JSON.parse("[".repeat(n) + "]".repeat(n));';
  expect(await asBatch("mjs", source, [600, 1])).toEqual([fails("512 levels"), []]);
});

test("the SDK rejects an item that JSON would change", async () => {
  await expect(map("py", evaluators.py, [1, { n: Number.NaN }])).rejects.toThrow(/item 1 .* NaN in the field "n"/);
});

test("a session's TMPDIR has space for a socket, and file operations accept its path", async () => {
  await using session = await sdk.openSession({ runtime: "bash" });
  const { stdout } = await session.exec('printf hello > "$TMPDIR/file"; printf %s "$TMPDIR"');
  expect(stdout.length).toBeLessThanOrEqual(61);
  expect(String(await session.readFile(`${stdout}/file`))).toBe("hello");
});
