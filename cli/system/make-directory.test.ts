import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isMainThread } from "node:worker_threads";
import { afterAll, expect, test } from "vitest";
import { clusterOn } from "../local/directory-error.ts";
import { makeDirectory } from "./make-directory.ts";

const home = mkdtempSync(join(tmpdir(), "krt-make-"));
afterAll(() => rmSync(home, { recursive: true, force: true }));

test("what is missing of a path is made, for its owner only, and what is there stays", async () => {
  const path = join(home, "a/b");
  expect(await makeDirectory(path)).toBe(path);
  expect(statSync(join(home, "a")).mode & 0o777).toBe(0o700);
  expect(await makeDirectory(path)).toBe(path);
  expect(clusterOn(path)).toBeUndefined();
});

test("a place where no directory can be is named with what to do", async () => {
  const file = join(home, "file");
  writeFileSync(file, "");
  const cannot = expect.stringMatching(/^cannot use \S+ as the state directory of a local cluster: ./);
  for (const path of ["/proc/foo", "/proc/foo/bar", "/sys/foo", file, join(file, "below")]) {
    await expect(makeDirectory(path), path).rejects.toMatchObject({
      name: "CliError",
      message: cannot,
      advice: expect.stringContaining("--state-dir"),
    });
  }
  expect(() => clusterOn(file)).toThrow("part of the path is not a directory");
});

// A thread, in which Stryker runs tests, cannot become another user.
test.skipIf(process.getuid?.() !== 0 || !isMainThread)("the cluster of another user is not told to be absent", () => {
  const path = mkdtempSync(join(home, "theirs-"));
  process.seteuid?.(65_534);
  try {
    expect(() => clusterOn(path)).toThrow("permission denied");
  } finally {
    process.seteuid?.(0);
  }
});
