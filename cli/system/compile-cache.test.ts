import { execFile } from "node:child_process";
import { chmod, chown, mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

/** Returns the cache directory of a program that starts with this temporary directory, or an empty string if it has no cache. */
async function cacheIn(TMPDIR: string): Promise<string> {
  const print = 'require("node:module").getCompileCacheDir() ?? ""';
  const args = ["--require", join(import.meta.dirname, "../../bin/programs/compile-cache.ts"), "-p", print];
  return (await promisify(execFile)(process.execPath, args, { env: { TMPDIR } })).stdout.trim();
}

async function usedCache(): Promise<{ temporary: string; top: string }> {
  const temporary = await mkdtemp(join(tmpdir(), "cache-"));
  onTestFinished(() => rm(temporary, { recursive: true }));
  const cache = await cacheIn(temporary);
  const top = join(temporary, ...(await readdir(temporary)));
  expect(cache).toContain(`${top}/`);
  return { temporary, top };
}

test("a later start uses the same cache", async () => {
  const { temporary, top } = await usedCache();
  expect(await cacheIn(temporary)).toContain(`${top}/`);
});

test("a cache directory that other users can write to is not used", async () => {
  const { temporary, top } = await usedCache();
  await chmod(top, 0o777);
  expect(await cacheIn(temporary)).toBe("");
});

test("a link in place of the cache directory is not followed", async () => {
  const { temporary, top } = await usedCache();
  await rm(top, { recursive: true });
  await mkdir(join(temporary, "other"), { mode: 0o700 });
  await symlink("other", top);
  expect(await cacheIn(temporary)).toBe("");
});

test.runIf(process.geteuid?.() === 0)("a cache directory that belongs to another user is not used", async () => {
  const { temporary, top } = await usedCache();
  await chown(top, 65534, 65534);
  expect(await cacheIn(temporary)).toBe("");
});
