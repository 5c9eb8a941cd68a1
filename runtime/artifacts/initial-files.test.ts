import { expect, test, vi } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { runLayout } from "#files/layout.ts";
import { prepareRun } from "#files/runs.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { type ArtifactInput, stageInputs } from "#runtime/artifacts/stage.ts";
import { tarGz, treeOf } from "#runtime/artifacts/testing/archives.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { only } from "#stores/streams.ts";
import { type Faults, faultyFiles } from "#stores/testing/faulty-files.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";

const limits = defaultArtifactLimits.tree;
const project = { "main.py": "main", "data/old.csv": "old", "data/lib/load.py": "load", "out.txt": "stale" };

async function setup(location: { readonly workspace?: string } = { workspace: "w" }) {
  const owner = { clusterUid: "c", namespace: "n" };
  const store = createFilesystemStore({ files: memoryVolume({ now: () => 0 }), owner, random: seededRandom(1) });
  const files = new MemoryFiles({ root: "/workspace", now: () => 0 });
  const faults: Faults = {};
  const layout = runLayout(files.root, { runUid: "run", attempt: 1, ...location });
  const work = layout.workingDirectory;
  await files.makeDirectory(work);

  async function put(name: string, data: string | Record<string, string>): Promise<ArtifactRef> {
    const isFile = typeof data === "string";
    const bytes = isFile
      ? Buffer.from(data)
      : tarGz(...Object.entries(data).map(([path, content]) => ({ path, content })));
    const stored = await store.put({ runUid: "producer", name }, only(bytes), { maxBytes: bytes.length });
    return { name, type: isFile ? "File" : "Directory", driver: store.driver, ...stored };
  }

  const initial = { ref: await put("source", project), path: ".", initial: true };

  async function stage(...downloads: ArtifactInput[]): Promise<void> {
    await prepareRun(files, layout);
    await stageInputs(faultyFiles(files, faults), store, {
      inputs: [initial, ...downloads],
      layout,
      owner: "step",
      limits,
    });
  }

  async function contents(): Promise<Record<string, string>> {
    const found: Record<string, string> = {};
    for (const { path, type } of await treeOf(files, work, limits)) {
      if (type === "File") found[path] = Buffer.from(await files.readFile(`${work}/${path}`, 100)).toString();
    }

    return found;
  }

  const edit = (path: string) => files.writeFile(`${work}/${path}`, Buffer.from("edited"));
  return { files, faults, store, work, initial, put, stage, contents, edit };
}

test("later Runs keep the edits and deletions in a workspace, and do not need the stored artifact", async () => {
  const { files, store, work, stage, contents, edit } = await setup();
  await stage();
  expect(await contents()).toEqual(project);
  await edit("main.py");
  await files.remove(`${work}/data`);
  await store.delete("producer");
  await stage();
  expect(await contents()).toEqual({ "main.py": "edited", "out.txt": "stale" });
});

test("without a workspace, every attempt gets the original files", async () => {
  const { stage, contents, edit } = await setup({});
  await stage();
  await edit("main.py");
  await stage();
  expect(await contents()).toEqual(project);
});

test("the next Run completes a delivery that was interrupted at any operation", async () => {
  for (let allowed = 0, wasInterrupted = true; wasInterrupted; allowed++) {
    const { faults, stage, contents } = await setup();
    let calls = 0;
    faults.fail = () => (calls++ < allowed ? undefined : "Failed");
    await stage().catch(() => {});
    wasInterrupted = calls > allowed;
    faults.fail = () => undefined;
    await stage();
    expect(await contents(), `after ${allowed} operations`).toEqual(project);
  }
});

test("an archive with the wrong digest delivers no file", async () => {
  const { initial, stage, contents } = await setup();
  initial.ref.digest = `sha256:${"0".repeat(64)}`;
  await expect(stage()).rejects.toThrow(/initial files.*expected digest/);
  expect(await contents()).toEqual({});
});

test("only an initial input can have the working directory as its path", async () => {
  const { initial, stage } = await setup();
  initial.initial = false;
  await expect(stage()).rejects.toThrow('contains the segment "."');
});

test("the initial files never replace a file of the workspace", async () => {
  const { stage, contents, edit } = await setup();
  await edit("main.py");
  await expect(stage()).rejects.toThrow('"main.py" already exists with different content');
  expect(await contents()).toMatchObject({ "main.py": "edited" });
});

test("downloads replace unchanged initial files and keep the other files, in every attempt", async () => {
  const { put, stage, contents } = await setup();
  const file = { ref: await put("file", "fresh"), path: "out.txt" };
  const directory = { ref: await put("directory", { "old.csv": "new", "lib/more": "more" }), path: "data" };
  for (const attempt of ["first", "second"]) {
    await stage(file, directory);
    expect(await contents(), attempt).toEqual({
      ...project,
      "out.txt": "fresh",
      "data/old.csv": "new",
      "data/lib/more": "more",
    });
  }
});

test("a download into a directory of the source keeps the job's other changes, in every attempt", async () => {
  const { files, work, put, stage, contents, edit } = await setup();
  const directory = { ref: await put("directory", { "old.csv": "new" }), path: "data" };
  await stage();
  await edit("data/lib/load.pyc");
  await files.remove(`${work}/data/lib/load.py`);
  await stage(directory);
  await edit("data/checkpoint");
  await edit("data/old.csv");
  await stage(directory);
  expect(await contents()).toEqual({
    "main.py": "main",
    "out.txt": "stale",
    "data/checkpoint": "edited",
    "data/lib/load.pyc": "edited",
    "data/old.csv": "new",
  });
});

test("the downloads of a step read the source only once", async () => {
  const { store, initial, put, stage } = await setup();
  await stage();
  const ref = await put("file", "fresh");
  const open = vi.spyOn(store, "open");
  await stage({ ref, path: "out.txt" }, { ref, path: "data/old.csv" });
  expect(open.mock.calls.filter(([opened]) => opened === initial.ref)).toHaveLength(1);
});

test.each([
  { edited: "out.txt", path: "out.txt", data: "fresh" },
  { edited: "data/old.csv", path: "data", data: { "added.csv": "new", "old.csv": "new" } },
  { edited: "main.py", path: "data", data: "a file instead of the directory" },
])("a download to $path fails after an edit of $edited, and changes nothing", async ({ edited, path, data }) => {
  const { put, stage, contents, edit } = await setup();
  await stage();
  await edit(edited);
  await expect(stage({ ref: await put("result", data), path })).rejects.toThrow("different content already exists");
  expect(await contents()).toEqual({ ...project, [edited]: "edited" });
});

test.each(["new", "data"])("a download to the directory %s cannot contain a symbolic link", async (path) => {
  const { store, initial, stage } = await setup();
  const bytes = tarGz({ path: "input.csv", type: "SymbolicLink", linkpath: "../main.py" });
  const stored = await store.put({ runUid: "upload", name: "linked" }, only(bytes), { maxBytes: bytes.length });
  await expect(stage({ ref: { ...initial.ref, ...stored }, path })).rejects.toThrow("not links or devices");
});
