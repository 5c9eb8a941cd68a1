import { chmod, mkdir, rm, symlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { cacheIn, usedCache } from "#test/support/compile-cache.ts";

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
