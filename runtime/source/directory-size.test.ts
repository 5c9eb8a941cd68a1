import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { directorySize } from "./directory-size.ts";

test("counts files at any depth, does not follow symlinks, and counts a missing path as zero", async () => {
  const root = mkdtempSync(join(tmpdir(), "krt-size-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "a/b"), { recursive: true });
  writeFileSync(join(root, "top"), Buffer.alloc(100));
  writeFileSync(join(root, "a/b/deep"), Buffer.alloc(2000));
  symlinkSync("a", join(root, "link"));
  expect(await directorySize(root, 1e6)).toBe(2101);
  expect(await directorySize(root, 500)).toBeGreaterThan(500);
  expect(await directorySize(join(root, "absent"), 1e6)).toBe(0);
});
