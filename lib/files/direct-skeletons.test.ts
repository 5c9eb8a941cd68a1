/**
 * Tests that the fast path for a Run's directories has the same result as the regular path, and touches nothing else.
 */
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { directDisk } from "#files/direct-disk.ts";
import { pooledDisk } from "#files/disk.ts";
import { type RunLayout, runLayout } from "#files/layout.ts";
import { hasNoResults, prepareRun, removeRun } from "#files/runs.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { parentsIn, preparedRun, treeOf } from "#test/support/prepared-run.ts";

let top = "";
beforeEach(() => {
  top = fs.mkdtempSync(join(tmpdir(), "krt-skeleton-"));
});
afterEach(() => fs.rmSync(top, { recursive: true, force: true }));

const prepared = (name: string, disk = directDisk, workspace?: string) => preparedRun(join(top, name), disk, workspace);

test.each([
  [0o022, undefined],
  [0o077, undefined],
  [0o022, "shared"],
])("with umask %i and workspace %s, the fast path creates and removes the same files", async (umask, workspace) => {
  const before = process.umask(umask);
  onTestFinished(() => void process.umask(before));
  const quick = await prepared("quick", directDisk, workspace);
  const plain = await prepared("plain", pooledDisk, workspace);
  expect(treeOf(quick.root)).toEqual(treeOf(plain.root));
  for (const { files, layout } of [quick, plain]) await removeRun(files, layout);
  expect(treeOf(quick.root)).toEqual(treeOf(plain.root));
});

test("a Run that touches no files only needs the fast path", async () => {
  const fail = () => Promise.reject(new Error("the plain way was taken"));
  const { files, layout, root } = await prepared("quick", { ...directDisk, open: fail });
  expect(hasNoResults(files, layout)).toBe(true);
  await removeRun(files, layout);
  expect(parentsIn(root).flatMap((parent) => fs.readdirSync(parent))).toEqual([]);
});

test("the script of a step is removed on the fast path", async () => {
  const { layout, root } = await prepared("quick");
  fs.mkdirSync(layout.source);
  fs.writeFileSync(`${layout.source}/script`, "true");
  const fail = () => Promise.reject(new Error("the plain way was taken"));
  await removeRun(await openSystemFiles(root, { ...directDisk, open: fail }), layout);
  expect(parentsIn(root).flatMap((parent) => fs.readdirSync(parent))).toEqual([]);
});

test("preparing again removes all earlier files", async () => {
  const { files, layout, root } = await prepared("quick");
  const initialTree = treeOf(root);
  for (const directory of [layout.workingDirectory, layout.tmp]) fs.writeFileSync(`${directory}/left`, "");
  await prepareRun(files, layout);
  expect(treeOf(root)).toEqual(initialTree);
});

const layoutKeys = [
  "workingDirectory",
  "runDirectory",
  "attemptDirectory",
  "home",
  "tmpParent",
  "tmp",
  "artifacts",
  "outputs",
] as const;

test.each(layoutKeys)("removes the data that a program wrote to its %s", async (layoutKey) => {
  const { files, layout, root } = await prepared("quick");
  fs.writeFileSync(layoutKey === "outputs" ? layout.outputs : `${layout[layoutKey]}/left`, "x".repeat(20_000));
  expect(hasNoResults(files, layout)).toBe(layoutKey !== "outputs" && layoutKey !== "artifacts");
  await removeRun(files, layout);
  expect(parentsIn(root).flatMap((parent) => fs.readdirSync(parent))).toEqual([]);
});

test.each(layoutKeys)(
  "does not follow a link that replaces %s, even if its target looks the same",
  async (layoutKey) => {
    const { files, layout } = await prepared("quick");
    const other = await prepared("other");
    const before = treeOf(other.root);
    fs.rmSync(layout[layoutKey], { recursive: true });
    fs.symlinkSync(other.layout[layoutKey], layout[layoutKey]);
    expect(hasNoResults(files, layout)).toBe(["workingDirectory", "home", "tmpParent", "tmp"].includes(layoutKey));
    await removeRun(files, layout);
    expect(treeOf(other.root)).toEqual(before);
    expect(fs.existsSync(layout.runDirectory) || fs.existsSync(layout.workingDirectory)).toBe(false);
  },
);

test.each(["runs", ".kruntimes/runs", ".kruntimes/tmp", ".kruntimes"])(
  "nothing is created or removed through a link at %s",
  async (path) => {
    const { files, layout, root } = await prepared("quick");
    const other = await prepared("other");
    const before = treeOf(other.root);
    fs.rmSync(join(root, path), { recursive: true });
    fs.symlinkSync(join(other.root, path), join(root, path));
    const next: RunLayout = runLayout(root, { runUid: "next", attempt: 1 });
    await expect(prepareRun(files, next)).rejects.toMatchObject({ code: "Unsafe" });
    await expect(removeRun(files, layout)).rejects.toMatchObject({ code: "Unsafe" });
    expect(treeOf(other.root)).toEqual(before);
  },
);
