import { existsSync, mkdtempDisposableSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { expect, test } from "vitest";
import { makeVolume } from "./linked-volumes.ts";
import { systemDirectories } from "./system-directories.ts";

test("a volume below /tmp is stored elsewhere, survives a restart, and is deleted with its Pod", async () => {
  using state = mkdtempDisposableSync("/tmp/krt-");
  const [kept = "", deleted = ""] = ["a", "b"].map((pod) => makeVolume(`${state.path}/${pod}/workspace`));
  writeFileSync(`${kept}/file`, "data");
  expect(realpathSync(kept)).toMatch(/^\/var\/tmp\//);
  expect(makeVolume(`${state.path}/a/workspace`)).toBe(kept);

  await systemDirectories.remove(`${state.path}/b`);
  expect(existsSync(dirname(deleted))).toBe(false);
  expect(readFileSync(`${state.path}/a/workspace/file`, "utf8")).toBe("data");

  await systemDirectories.remove(state.path);
  expect(existsSync(dirname(kept))).toBe(false);
});

test("a volume that the system has deleted is created again", async () => {
  using state = mkdtempDisposableSync("/tmp/krt-");
  const path = `${state.path}/workspace`;
  rmSync(dirname(makeVolume(path)), { recursive: true });
  expect(makeVolume(path)).toBe(realpathSync(path));
  await systemDirectories.remove(state.path);
});

test("a volume outside /tmp stays in its state directory", () => {
  using state = mkdtempDisposableSync("/var/tmp/krt-");
  const path = `${state.path}/pod/workspace`;
  expect([makeVolume(path), realpathSync(path)]).toEqual([path, path]);
});
