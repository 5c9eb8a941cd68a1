import { mkdtempSync, openSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { startProcess } from "./process.ts";

const listener = { output: () => {}, exited: () => {}, closed: () => {} };

/** Files of a directory that this process has open. */
function openIn(directory: string): string[] {
  return readdirSync("/proc/self/fd").flatMap((descriptor) => {
    try {
      const path = readlinkSync(`/proc/self/fd/${descriptor}`);
      return path.startsWith(directory) ? [path] : [];
    } catch {
      return []; // the descriptor that read the directory
    }
  });
}

test.each([
  ["does not exist", { file: "/nowhere/at-all", args: [] }],
  ["has arguments that no program can have", { file: "/bin/true", args: ["a\0b"] }],
])("a program that %s leaves no pipe open", async (_, description) => {
  const directory = mkdtempSync(join(tmpdir(), "ends-"));
  const end = (name: string) => openSync(join(directory, name), "w");
  const pipes = [
    { readEnd: end("1"), writeEnd: end("2") },
    { readEnd: end("3"), writeEnd: end("4") },
  ] as const;
  expect(openIn(directory)).toHaveLength(4);
  await expect(startProcess({ ...description, workingDir: "/", env: {} }, pipes, listener)).rejects.toThrow();
  expect(openIn(directory)).toEqual([]);
  rmSync(directory, { recursive: true });
});
