/** Measures the code that the compiled krt loads and compiles. */
import { execFile } from "node:child_process";
import { glob, mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { TestCluster } from "./cluster.ts";
import { programOf } from "./entry.ts";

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

export async function loadedBy(
  cluster: TestCluster,
  line: string,
  cache = "",
): Promise<{ kB: number; compiledKB: number; builtins: string[] }> {
  await writeFile(join(cluster.directory, "recorder.cjs"), recorder);
  const args = ["--require", join(cluster.directory, "recorder.cjs"), programOf("krt"), ...line.split(" ")];
  const env = { KUBECONFIG: cluster.cluster.kubeconfig, TMPDIR: cache || cluster.directory };
  const { stderr } = await promisify(execFile)(process.execPath, args, { env });
  return JSON.parse(stderr.trim().split("\n").at(-1) ?? "");
}

export async function filledCache(cluster: TestCluster): Promise<{ cache: string; files: string[] }> {
  const cache = await mkdtemp(join(cluster.directory, "cache-"));
  await loadedBy(cluster, "runtime list", cache);
  return { cache, files: await Array.fromAsync(glob(`${cache}/**/krt-*.bin`)) };
}
