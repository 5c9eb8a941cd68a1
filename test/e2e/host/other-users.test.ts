/** krt must not trust or misreport the files of another user. Only root can set up such files. */
import { chown, mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { clusterOn } from "#cli/local/directory-error.ts";
import { TestCluster } from "#test/integration/support/cluster.ts";
import { filledCache, loadedBy } from "#test/integration/support/loaded-code.ts";
import { cacheIn, usedCache } from "#test/support/compile-cache.ts";

const isRoot = process.geteuid?.() === 0;
const nobody = 65_534;

test.runIf(isRoot)("a cache directory that belongs to another user is not used", async () => {
  const { temporary, top } = await usedCache();
  await chown(top, nobody, nobody);
  expect(await cacheIn(temporary)).toBe("");
});

test.runIf(isRoot)("another user's cluster is not reported as absent", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), "krt-theirs-"));
  process.seteuid?.(nobody);
  try {
    expect(() => clusterOn(directory.path)).toThrow("permission denied");
  } finally {
    process.seteuid?.(0);
  }
});

test.runIf(isRoot)("krt ignores bytecode that belongs to another user", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  const { cache, files } = await filledCache(cluster);
  expect(files).not.toEqual([]);
  for (const file of files) await chown(file, nobody, nobody);
  const { kB, compiledKB } = await loadedBy(cluster, "runtime list", cache);
  expect(compiledKB).toBe(kB);
});
