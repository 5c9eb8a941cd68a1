import { execFile } from "node:child_process";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished } from "vitest";

/**
 * Returns the cache directory of a program that starts with this temporary directory, or an empty string if it has no
 * cache.
 */
export async function cacheIn(TMPDIR: string): Promise<string> {
  const print = 'require("node:module").getCompileCacheDir() ?? ""';
  const args = ["--require", join(import.meta.dirname, "../../bin/programs/compile-cache.ts"), "-p", print];
  return (await promisify(execFile)(process.execPath, args, { env: { TMPDIR } })).stdout.trim();
}

export async function usedCache(): Promise<{ temporary: string; top: string }> {
  const temporary = await mkdtemp(join(tmpdir(), "cache-"));
  onTestFinished(() => rm(temporary, { recursive: true }));
  const cache = await cacheIn(temporary);
  const top = join(temporary, ...(await readdir(temporary)));
  expect(cache).toContain(`${top}/`);
  return { temporary, top };
}
