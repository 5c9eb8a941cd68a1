import { expect, test } from "vitest";
import { runLayout, tmpRoot, workspaceLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";
import { listRuns, prepareRun, readOutputsFile, removePausedRun, removeRun } from "#files/runs.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { prepareWorkspace, removeWorkspace, WorkspaceLostError } from "#files/workspaces.ts";

const root = "/workspace";
const bytes = (text: string) => Buffer.from(text);
const make = () => new MemoryFiles({ root, now: () => 0 });
const text = async (files: MemoryFiles, path: string) => Buffer.from(await files.readFile(path, 1000)).toString();

async function runsIn(files: Files): Promise<string[]> {
  const uids = new Set<string>();
  for await (const uid of listRuns(files)) uids.add(uid);
  return [...uids].sort();
}

test("a Run without a workspace has separate directories for its work and the agent's files", () => {
  expect(runLayout(root, { runUid: "u1", attempt: 2 })).toEqual({
    root,
    workingDirectory: "/workspace/runs/u1",
    runDirectory: "/workspace/.kruntimes/runs/u1",
    attemptDirectory: "/workspace/.kruntimes/runs/u1/2",
    source: "/workspace/.kruntimes/runs/u1/2/source",
    outputs: "/workspace/.kruntimes/runs/u1/2/outputs",
    artifacts: "/workspace/.kruntimes/runs/u1/2/artifacts",
    cache: "/workspace/.kruntimes/runs/u1/2/cache",
    identity: "/workspace/.kruntimes/runs/u1/2/identity",
    inputs: "/workspace/.kruntimes/runs/u1/2/inputs",
    summary: "/workspace/.kruntimes/runs/u1/2/summary.md",
    tmpParent: "/workspace/.kruntimes/tmp/run-bb82030dbc2bcaba32a9",
    tmp: "/workspace/.kruntimes/tmp/run-bb82030dbc2bcaba32a9/tmp",
    home: "/workspace/.kruntimes/runs/u1/home",
    staged: "/workspace/.kruntimes/runs/u1/staged",
  });
});

test("a Run with a workspace runs in it, and the agent's files are next to it", () => {
  const layout = runLayout(root, { runUid: "u1", attempt: 1, workspace: "ci-build" });
  expect(layout.workingDirectory).toBe("/workspace/persistent/ci-build");
  const { root: _, workspace, workingDirectory, ...owned } = layout;
  expect(workspace).toEqual(workspaceLayout(root, "ci-build"));
  expect(workspace?.uidMarker).toBe("/workspace/.kruntimes/persistent/ci-build/workspace-uid");
  for (const path of Object.values(owned))
    expect(path).toMatch(/^\/workspace\/\.kruntimes\/(persistent\/ci-build|runs\/u1|tmp\/run-)/);
  expect(layout.attemptDirectory).toBe("/workspace/.kruntimes/runs/u1/1");
});

test.each(["", ".", "..", "a/b", "../x", "-a", "a\0", "a".repeat(254)])(
  "%j cannot be the name of a directory",
  (name) => {
    expect(() => workspaceLayout(root, name)).toThrow(RangeError);
    expect(() => runLayout(root, { runUid: name, attempt: 1 })).toThrow(RangeError);
  },
);

test.each([0, -1, 1.5, Number.NaN])("%d is not an attempt", (attempt) => {
  expect(() => runLayout(root, { runUid: "u", attempt })).toThrow(RangeError);
});

test("preparing a Run creates its directories and an empty outputs file, and starts over if repeated", async () => {
  const files = make();
  const layout = runLayout(root, { runUid: "u1", attempt: 1 });
  await prepareRun(files, layout);
  for (const path of [layout.workingDirectory, layout.artifacts, layout.tmp, layout.home]) {
    expect(await files.stat(path)).toMatchObject({ kind: "Directory" });
  }

  expect(await readOutputsFile(files, layout, 10)).toHaveLength(0);
  await files.writeFile(layout.outputs, bytes("a=1"));
  await files.writeFile(`${layout.workingDirectory}/left`, bytes("x"));
  await files.writeFile(`${layout.artifacts}/left`, bytes("x"));
  await prepareRun(files, layout);
  expect(await readOutputsFile(files, layout, 10)).toHaveLength(0);
  expect(await files.list(layout.workingDirectory, 10)).toEqual([]);
  expect(await files.list(layout.artifacts, 10)).toEqual([]);
});

test.each(["workingDirectory", "tmp"] as const)("the next attempt starts with an empty %s", async (directory) => {
  const files = make();
  const first = runLayout(root, { runUid: "u1", attempt: 1 });
  const second = runLayout(root, { runUid: "u1", attempt: 2 });
  await prepareRun(files, first);
  await files.writeFile(`${first[directory]}/left`, bytes("x"));
  await prepareRun(files, second);
  expect(await files.list(second[directory], 10)).toEqual([]);
});

test("a paused session leaves no files", async () => {
  const files = make();
  const session = { runUid: "u1", attempt: 2 };
  await prepareRun(files, runLayout(root, session));
  await removePausedRun(files, runLayout(root, session), session);
  expect(await runsIn(files)).toEqual([]);
  expect(await files.list(tmpRoot(root), 10)).toEqual([]);
});

test("removing a Run removes all its files and no others", async () => {
  const files = make();
  for (const runUid of ["u1", "u2"]) await prepareRun(files, runLayout(root, { runUid, attempt: 1 }));
  expect(await runsIn(files)).toEqual(["u1", "u2"]);
  await removeRun(files, runLayout(root, { runUid: "u1", attempt: 1 }));
  expect(await runsIn(files)).toEqual(["u2"]);
  expect(await files.stat("/workspace/.kruntimes/runs/u1")).toBeUndefined();
  expect(await files.list(tmpRoot(root), 10)).toHaveLength(1);
  expect(await files.stat("/workspace/runs/u2")).toMatchObject({ kind: "Directory" });
});

test("files that Runs create next to their directories are not mistaken for Runs", async () => {
  const files = make();
  await prepareRun(files, runLayout(root, { runUid: "u1", attempt: 1 }));
  await files.writeFile("/workspace/runs/.odd name", bytes("x"));
  await files.makeDirectory("/workspace/runs/-x");
  expect(await runsIn(files)).toEqual(["u1"]);
});

test("finds Run directories among any number of directories that a program created", async () => {
  const files = make();
  await prepareRun(files, runLayout(root, { runUid: "u1", attempt: 1 }));
  for (let n = 0; n < 100_000; n++) await files.makeDirectory(`${root}/runs/made-up-${n}`);
  expect(await runsIn(files)).toHaveLength(100_001);
});

test("lists no Runs before the first Run is prepared", async () => {
  expect(await runsIn(make())).toEqual([]);
});

test("in a workspace, retrying or removing a Run only removes the agent's files", async () => {
  const files = make();
  const first = runLayout(root, { runUid: "u1", attempt: 1, workspace: "w" });
  await prepareWorkspace(files, workspaceLayout(root, "w"), unused("w1"));
  await prepareRun(files, first);
  await files.writeFile(`${first.workingDirectory}/data`, bytes("kept"));
  await prepareRun(files, runLayout(root, { runUid: "u1", attempt: 2, workspace: "w" }));
  await removeRun(files, first);
  expect(await text(files, `${first.workingDirectory}/data`)).toBe("kept");
  expect(await files.stat(first.runDirectory)).toBeUndefined();
  expect(await files.stat(first.home)).toMatchObject({ kind: "Directory" });
});

test("a removed outputs file reads as empty, and a link in its place is rejected", async () => {
  const files = make();
  const layout = runLayout(root, { runUid: "u1", attempt: 1 });
  await prepareRun(files, layout);
  await files.remove(layout.outputs);
  expect(await readOutputsFile(files, layout, 10)).toHaveLength(0);
  files.addEntry(layout.outputs, "Symlink");
  await expect(readOutputsFile(files, layout, 10)).rejects.toMatchObject({ code: "Unsafe" });
});

const used = (uid: string) => ({ uid, used: async () => true });
const unused = (uid: string) => ({ uid, used: async () => false });
const workspace = workspaceLayout(root, "w");
const data = `${workspace.directory}/data`;

test("a workspace is created on first use and kept afterwards", async () => {
  const files = make();
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Created");
  await files.writeFile(data, bytes("kept"));
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Reused");
  expect(await prepareWorkspace(files, workspace, used("w1"))).toBe("Reused");
  expect(await text(files, data)).toBe("kept");
});

test("leftovers of another workspace of that name are emptied before first use", async () => {
  const files = make();
  await prepareWorkspace(files, workspace, unused("old"));
  await files.writeFile(data, bytes("of the old one"));
  expect(await prepareWorkspace(files, workspace, unused("new"))).toBe("Emptied");
  expect(await files.stat(data)).toBeUndefined();
  expect(await text(files, workspace.uidMarker)).toBe("new");
});

test("before first use, a directory whose marker is missing or a link is also a leftover", async () => {
  const files = make();
  await files.makeDirectory(workspace.directory);
  await files.writeFile(data, bytes("of somebody"));
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Emptied");
  await files.remove(workspace.directory);
  await files.makeDirectory(workspace.directory);
  await files.remove(workspace.reserved);
  files.addEntry(workspace.reserved, "Symlink");
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Emptied");
});

test("a link in place of the directory is removed before first use, never followed", async () => {
  const files = make();
  await files.makeDirectory(`${root}/persistent`);
  files.addEntry(workspace.directory, "Symlink");
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Emptied");
  expect(await files.stat(workspace.directory)).toMatchObject({ kind: "Directory" });
});

test("a used workspace is lost if its directory is missing, foreign or a link", async () => {
  const files = make();
  await expect(prepareWorkspace(files, workspace, used("w1"))).rejects.toThrow(WorkspaceLostError);
  await prepareWorkspace(files, workspace, unused("other"));
  await files.writeFile(data, bytes("of the other"));
  await expect(prepareWorkspace(files, workspace, used("w1"))).rejects.toThrow(/belongs to another workspace/);
  expect(await text(files, data)).toBe("of the other");
  await files.remove(workspace.directory);
  files.addEntry(workspace.directory, "Symlink");
  await expect(prepareWorkspace(files, workspace, used("w1"))).rejects.toThrow(WorkspaceLostError);
});

test("a used workspace keeps its data when the agent's files are removed", async () => {
  const files = make();
  await prepareWorkspace(files, workspace, unused("w1"));
  await files.writeFile(data, bytes("kept"));
  await files.remove(workspace.reserved);
  expect(await prepareWorkspace(files, workspace, used("w1"))).toBe("Reused");
  expect(await text(files, data)).toBe("kept");
  expect(await text(files, workspace.uidMarker)).toBe("w1");
});

/** Creates a workspace in the layout of releases up to 0.1, with the agent's files inside it. */
async function former(uid: string) {
  const files = make();
  for (const name of ["home/.cache", "staged", "runs/u1/1"]) await files.makeDirectory(`${workspace.former}/${name}`);
  await files.writeFile(`${workspace.former}/home/.npmrc`, bytes("setting"));
  await files.writeFile(`${workspace.former}/staged/note`, bytes("by u1"));
  await files.writeFile(`${workspace.former}/workspace-uid`, bytes(uid));
  await files.writeFile(data, bytes("kept"));
  return files;
}

test("migrating a workspace from an earlier release keeps its files and home, and leaves it clean", async () => {
  const files = await former("w1");
  expect(await prepareWorkspace(files, workspace, used("w1"))).toBe("Reused");
  expect((await files.list(workspace.directory, 10)).map(({ name }) => name)).toEqual(["data"]);
  expect(await text(files, `${workspace.home}/.npmrc`)).toBe("setting");
  expect(await text(files, `${workspace.staged}/note`)).toBe("by u1");
  expect(await prepareWorkspace(files, workspace, used("w1"))).toBe("Reused");
  await removeWorkspace(files, workspace);
  expect(await files.stat(workspace.directory)).toBeUndefined();
  expect(await files.stat(workspace.reserved)).toBeUndefined();
});

test("an earlier release's directory with another owner is lost, or emptied before first use", async () => {
  const files = await former("other");
  await expect(prepareWorkspace(files, workspace, used("w1"))).rejects.toThrow(/belongs to another workspace/);
  expect(await prepareWorkspace(files, workspace, unused("w1"))).toBe("Emptied");
  expect(await files.list(workspace.directory, 10)).toEqual([]);
});

test("removing a workspace removes exactly its directory", async () => {
  const files = make();
  const other = workspaceLayout(root, "w2");
  await prepareWorkspace(files, workspace, unused("w1"));
  await prepareWorkspace(files, other, unused("w2"));
  await removeWorkspace(files, workspace);
  await removeWorkspace(files, workspace);
  expect((await files.list(`${root}/persistent`, 10)).map(({ name }) => name)).toEqual(["w2"]);
});
