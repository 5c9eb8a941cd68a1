/** Guards the startup time of the compiled krt by counting the code that it loads and compiles. */
import { execFile } from "node:child_process";
import { chown, glob, mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, TestCluster } from "./support/cluster.ts";
import { programOf } from "./support/entry.ts";

const recorder = `const vm = require("node:vm");
  const loaded = { kB: 0, compiledKB: 0, builtins: process.moduleLoadList };
  vm.Script = class extends vm.Script {
    constructor(source, options) {
      super(source, options);
      loaded.kB += source.length / 1000;
      if (this.cachedDataRejected !== false) loaded.compiledKB += source.length / 1000;
    }
  };
  process.on("exit", () => console.error(JSON.stringify(loaded)));`;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await writeFile(join(cluster.directory, "recorder.cjs"), recorder);
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

async function loadedBy(line: string, cache = ""): Promise<{ kB: number; compiledKB: number; builtins: string[] }> {
  const args = ["--require", join(cluster.directory, "recorder.cjs"), programOf("krt"), ...line.split(" ")];
  const env = { KUBECONFIG: cluster.cluster.kubeconfig, TMPDIR: cache || cluster.directory };
  const { stderr } = await promisify(execFile)(process.execPath, args, { env });
  return JSON.parse(stderr.trim().split("\n").at(-1) ?? "");
}

test.each([
  ["runtime list", 1300],
  ["-n default --namespace=default ls", 1300],
  ["run -- true", 1300],
  ["session list", 1400],
  ["fn list", 1500],
  ["wf list", 1700],
])("krt %s loads less than %i kB of code", async (line, limit) => {
  const { kB, builtins } = await loadedBy(line);
  expect(builtins.filter((name) => /undici|http2/.test(name))).toEqual([]);
  expect(kB).toBeLessThan(limit);
});

async function filledCache(): Promise<{ cache: string; files: string[] }> {
  const cache = await mkdtemp(join(cluster.directory, "cache-"));
  await loadedBy("runtime list", cache);
  return { cache, files: await Array.fromAsync(glob(`${cache}/**/krt-*.bin`)) };
}

test("krt reuses its bytecode, and replaces damaged bytecode", async () => {
  const { cache, files } = await filledCache();
  for (const file of files) await writeFile(file, (await readFile(file)).fill(255, 100, 200));
  const { kB, compiledKB } = await loadedBy("runtime list", cache);
  expect(compiledKB).toBe(kB);
  expect(kB).toBeGreaterThan(100);
  expect((await loadedBy("runtime list", cache)).compiledKB).toBeLessThan(1);
});

test.runIf(process.geteuid?.() === 0)("krt ignores bytecode that belongs to another user", async () => {
  const { cache, files } = await filledCache();
  for (const file of files) await chown(file, 65534, 65534);
  const { kB, compiledKB } = await loadedBy("runtime list", cache);
  expect(compiledKB).toBe(kB);
});

test("krt works without a temporary directory", async () => {
  const { kB, compiledKB } = await loadedBy("runtime list", join(cluster.directory, "missing"));
  expect(compiledKB).toBe(kB);
});
