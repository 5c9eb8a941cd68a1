import { glob, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { bashRuntime, claim, TestCluster } from "./support/cluster.ts";
import { filledCache, loadedBy } from "./support/loaded-code.ts";

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime());
  await cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

test.each([
  ["runtime list", 1300],
  ["-n default --namespace=default ls", 1300],
  ["run -- true", 1300],
  ["session list", 1400],
  ["fn list", 1500],
  ["wf list", 1700],
])("krt %s loads less than %i kB of code", async (line, limit) => {
  const { kB, builtins } = await loadedBy(cluster, line);
  expect(builtins.filter((name) => /undici|http2/.test(name))).toEqual([]);
  expect(kB).toBeLessThan(limit);
});

test("krt reuses its bytecode, and replaces damaged bytecode", async () => {
  const { cache, files } = await filledCache(cluster);
  for (const file of files) await writeFile(file, (await readFile(file)).fill(255, 100, 200));
  const { kB, compiledKB } = await loadedBy(cluster, "runtime list", cache);
  expect(compiledKB).toBe(kB);
  expect(kB).toBeGreaterThan(100);
  expect((await loadedBy(cluster, "runtime list", cache)).compiledKB).toBeLessThan(1);
});

test("each command has separate bytecode, whatever its flags and the names of its objects are", async () => {
  const { cache } = await filledCache(cluster);

  const first = await loadedBy(cluster, "runtime get bash", cache);
  const second = await loadedBy(cluster, "-n default runtime --namespace=default get bash", cache);

  expect(first.compiledKB).toBe(first.kB);
  expect(second.compiledKB).toBeLessThan(1);
  const files = await Array.fromAsync(glob(`${cache}/**/krt-*.bin`));
  expect(new Set(files.map((file) => file.split(".cjs.")[1]))).toEqual(
    new Set(["runtime.list.bin", "runtime.get.bin"]),
  );
});

test("krt works without a temporary directory", async () => {
  const { kB, compiledKB } = await loadedBy(cluster, "runtime list", join(cluster.directory, "missing"));
  expect(compiledKB).toBe(kB);
});
