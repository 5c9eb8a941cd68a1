/** Compares `krt map` with a plain loop over the same program. Set FAST_CHECK_SEED to try other cases. */
import { spawnSync } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import fc from "fast-check";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isBatchDone, linesOf } from "#api/batches/children.ts";
import type { ItemResult } from "#api/gateway/batches.ts";
import { batches, runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, TestCluster } from "#test/integration/support/cluster.ts";
import { Krt } from "#test/integration/support/krt.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ capacity: { resources: { runs: 4 } } }));
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

/**
 * An item is `INDEX ACTION PADDING TEXT`. Each program records its call, prints the item, and then fails or pads the
 * item.
 */
interface Program {
  readonly file: string;
  readonly source: string;
  readonly args: readonly string[];
  /** Prints what `krt map --keep-order` must print. In the loop, a crash is an ordinary failure. */
  readonly loop: readonly [string, ...string[]];
  readonly maxItems: number;
}

const shell = `rest=\${1#* }; action=\${rest%% *}; rest=\${rest#* }
echo "\${1%% *}" >> "$CALLS"
printf '%s\\n' "$1"
[ "$action" = ok ] || exit 3
printf "%s%\${rest%% *}s\\n" "$1" ""`;
const shellLoop = (call: string) =>
  ["bash", "-c", `while IFS= read -r item; do (${call} "$item"); done; true`] as const;
const handlerArgs = (file: string) => ["--file", file, "--handler", "handle"];

const programs: Readonly<Record<string, Program>> = {
  "a command": {
    file: "command.sh",
    source: shell,
    args: ["sh", "-c", shell, "sh"],
    loop: shellLoop("sh command.sh"),
    maxItems: 300,
  },
  "a script": {
    file: "script.sh",
    source: shell,
    args: ["--file", "script.sh"],
    loop: shellLoop("source script.sh"),
    maxItems: 100,
  },
  "a Bash handler": {
    file: "work.sh",
    source: `handle() {\n${shell}\n}`,
    args: handlerArgs("work.sh"),
    loop: shellLoop("source work.sh; handle"),
    maxItems: 100,
  },
  "a Python handler": {
    file: "work.py",
    source: `import os
def handle(item):
    index, action, padding = item.split(" ")[:3]
    with open(os.environ["CALLS"], "a") as calls: calls.write(index + "\\n")
    print(item)
    if action == "crash" and "IN_LOOP" not in os.environ: os._exit(9)
    if action != "ok": raise ValueError(index)
    return item + " " * int(padding)`,
    args: handlerArgs("work.py"),
    loop: [
      "python3",
      "-Xutf8",
      "-c",
      "import sys, work\nfor line in sys.stdin:\n  try: print(work.handle(line[:-1]))\n  except ValueError: pass",
    ],
    maxItems: 5000,
  },
  "a Node.js handler": {
    file: "work.mjs",
    source: `import { appendFileSync } from "node:fs";
export async function handle(item) {
  const [index, action, padding] = item.split(" ");
  appendFileSync(process.env.CALLS, index + "\\n");
  console.log(item);
  if (action === "crash" && !process.env.IN_LOOP) process.exit(9);
  if (action !== "ok") throw new Error(index);
  return item + " ".repeat(padding);
}`,
    args: handlerArgs("work.mjs"),
    loop: [
      process.execPath,
      "--input-type=module",
      "-e",
      `import { text } from "node:stream/consumers"; import { handle } from "./work.mjs";
for (const item of (await text(process.stdin)).split("\\n").slice(0, -1)) await handle(item).then(console.log, () => {});`,
    ],
    maxItems: 5000,
  },
};

const maxTotalPadding = 5_000_000;
const characters = fc.constantFrom(..."a \t'\"\\$*%é😀\u2028", "{}", "}\\n");

const cases = (maxItems: number) =>
  fc.record({
    size: fc.oneof(fc.integer({ min: 1, max: 5 }), { arbitrary: fc.integer({ min: 6, max: maxItems }), weight: 3 }),
    padding: fc.constantFrom<number>(0, 100, 10_000, 200_000),
    texts: fc.array(fc.string({ unit: characters, maxLength: 100, size: "max" }), { minLength: 1 }),
    failEvery: fc.constantFrom<number>(0, 1, 2, 37),
    crashAt: fc.option(fc.nat(), { freq: 2 }),
    parallelism: fc.integer({ min: 1, max: 4 }),
    isOrdered: fc.boolean(),
    isReaderSlow: fc.boolean(),
  });

/** The results fill every pipe between the program and the reader. */
const fullPipes = {
  padding: 10_000,
  texts: ["é"],
  failEvery: 0,
  crashAt: null,
  parallelism: 1,
  isOrdered: true,
  isReaderSlow: true,
};

let batchCount = 0;

/** A slow reader reads nothing until the Batch has ended. */
async function krtMap(args: readonly string[], input: string, isReaderSlow: boolean) {
  const name = `map-${batchCount++}`;
  const calls = join(cluster.directory, `${name}.calls`);
  await writeFile(calls, "");
  const options = { cwd: cluster.directory, input, env: { KUBECONFIG: cluster.cluster.kubeconfig } };
  const krt = await Krt.start(["map", "--name", name, "-r", "bash", "--env", `CALLS=${calls}`, ...args], options);
  try {
    if (isReaderSlow) {
      krt.child.stdout?.pause();
      await cluster.until(batches, name, isBatchDone);
      krt.child.stdout?.resume();
    }

    return { ...(await krt.ended), calls: linesOf(await readFile(calls, "utf8")).map(Number) };
  } finally {
    krt.child.kill("SIGKILL");
    await krt.cleanUp();
  }
}

/** Shortens the padding, so that a difference is readable. */
const readable = (output: string): string[] => linesOf(output.replace(/ {20,}/g, ({ length }) => `<${length} spaces>`));

test.each(Object.entries(programs))(
  "krt map with %s has the results of a loop, and calls each item once",
  async (_, program) => {
    const {
      file,
      source,
      args,
      loop: [command, ...loopArgs],
      maxItems,
    } = program;
    await writeFile(join(cluster.directory, file), source);
    const property = fc.asyncProperty(cases(maxItems), async (generated) => {
      const { padding, texts, failEvery, crashAt, parallelism, isOrdered, isReaderSlow } = generated;
      const indexes = Array.from({ length: Math.min(generated.size, maxTotalPadding / padding) }, (_, index) => index);
      const actionOf = (index: number) => {
        if (crashAt !== null && index === crashAt % indexes.length) return "crash";
        return failEvery > 0 && (index + 1) % failEvery === 0 ? "fail" : "ok";
      };

      const input = indexes
        .map((index) => `${index} ${actionOf(index)} ${padding} ${texts[index % texts.length]}\n`)
        .join("");
      const env = { ...process.env, CALLS: "/dev/null", IN_LOOP: "1" };
      const loop = spawnSync(command, loopArgs, {
        cwd: cluster.directory,
        env,
        input,
        encoding: "utf8",
        maxBuffer: 2 ** 26,
      });
      expect(loop.status, loop.stderr).toBe(0);

      const flags = ["-P", String(parallelism), ...(isOrdered ? ["--keep-order"] : ["-o", "json"])];
      const { code, out, err, calls } = await krtMap([...flags, ...args], input, isReaderSlow);
      const failed = indexes.filter((index) => actionOf(index) !== "ok");
      expect(code, err.slice(-1000)).toBe(failed.length > 0 ? 1 : 0);
      expect((crashAt === null ? calls : [...new Set(calls)]).sort((a, b) => a - b)).toEqual(indexes);
      if (isOrdered) return void expect(readable(out)).toEqual(readable(loop.stdout));

      const results = linesOf(out)
        .map((line) => JSON.parse(line) as ItemResult)
        .sort((a, b) => a.index - b.index);
      expect(results.filter(({ error }) => error).map(({ index }) => index)).toEqual(failed);
      const printed = results.map(({ stdout, value }) => `${stdout}${value === undefined ? "" : `${value}\n`}`);
      expect(readable(printed.join(""))).toEqual(readable(loop.stdout));
    });
    // Each program gets different cases. Shrinking would take too long, because every case runs a Batch.
    const seed = (fc.readConfigureGlobal().seed ?? 0) + Object.values(programs).indexOf(program);
    await fc.assert(property, {
      seed,
      examples: [[{ ...fullPipes, size: maxItems }]],
      numRuns: 4,
      unbiased: true,
      endOnFailure: true,
    });
  },
);
