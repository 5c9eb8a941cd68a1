import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { type RunLayout, runLayout } from "#files/layout.ts";
import { prepareRun } from "#files/runs.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { collectArtifacts } from "#runtime/artifacts/collect.ts";
import { ArtifactInputError, type StageRequest, stageInputs } from "#runtime/artifacts/stage.ts";
import { tarGz } from "#runtime/artifacts/testing/archives.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { type Faults, faultyFiles } from "#stores/testing/faulty-files.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import { stream } from "#stores/testing/streams.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";

const work = "/workspace/persistent/w";
const limits = defaultArtifactLimits.tree;
const owner = { clusterUid: "c", namespace: "n" };
const bytes = (text: string) => Buffer.from(text);

interface Setup {
  readonly files: MemoryFiles;
  readonly store: ArtifactStore;
  readonly faults: Faults;
  readonly file: ArtifactRef;
  readonly directory: ArtifactRef;
}

/** A producer that left a file and a directory in the store, and a prepared consumer. */
async function setup(): Promise<Setup> {
  const volume = memoryVolume({ now: () => 0 });
  const faults: Faults = {};
  const store = createFilesystemStore({ files: faultyFiles(volume, faults), owner, random: seededRandom(1) });
  const producer = new MemoryFiles({ root: "/p", now: () => 0 });
  await producer.makeDirectory("/p/a/dir/sub");
  await producer.writeFile("/p/a/dist.tgz", bytes("the file"));
  await producer.writeFile("/p/a/dir/run", bytes("#!"), 0o755);
  await producer.writeFile("/p/a/dir/sub/data", bytes("data"));
  const [directory, file] = await collectArtifacts(producer, store, {
    directory: "/p/a",
    runUid: "producer",
    runtime: "bash",
    limits: defaultArtifactLimits,
    now: () => 0,
  });
  if (file === undefined || directory === undefined) throw new Error("the producer left nothing");

  const files = new MemoryFiles({ root: "/workspace", now: () => 0 });
  await files.makeDirectory(work);
  return { files, store, faults, file, directory };
}

async function stage(
  { files, store }: Pick<Setup, "files" | "store">,
  inputs: StageRequest["inputs"],
  options: { runUid?: string; attempt?: number; owner?: string; signal?: AbortSignal; layout?: RunLayout } = {},
): Promise<void> {
  const { runUid = "consumer", attempt = 1, owner: stagingOwner = "step", signal } = options;
  const layout = options.layout ?? runLayout("/workspace", { runUid, attempt, workspace: "w" });
  await prepareRun(files, layout);
  try {
    await stageInputs(files, store, { inputs, layout, owner: stagingOwner, limits, ...(signal && { signal }) });
  } finally {
    await files.makeDirectory(layout.inputs);
    expect(await files.list(layout.inputs, 10)).toEqual([]); // no partly received input remains
  }
}

const read = async (files: MemoryFiles, path: string) =>
  Buffer.from(await files.readFile(`${work}/${path}`, 1000)).toString();

test("a file is copied to its path, a directory is extracted into its path", async () => {
  const s = await setup();
  await stage(s, [
    { ref: s.file, path: "in/deep/dist.tgz" },
    { ref: s.directory, path: "tools" },
  ]);
  expect(await read(s.files, "in/deep/dist.tgz")).toBe("the file");
  expect(await s.files.stat(`${work}/in/deep/dist.tgz`)).toMatchObject({ mode: 0o644 });
  expect(await read(s.files, "tools/sub/data")).toBe("data");
  expect(await s.files.stat(`${work}/tools/run`)).toMatchObject({ mode: 0o755 });
  expect(await s.files.stat(`${work}/tools/sub/data`)).toMatchObject({ mode: 0o644 });
});

test("a Run without a workspace gets its inputs in its own directory", async () => {
  const s = await setup();
  await stage(s, [{ ref: s.file, path: "x" }], { layout: runLayout("/workspace", { runUid: "u", attempt: 1 }) });
  expect(Buffer.from(await s.files.readFile("/workspace/runs/u/x", 100)).toString()).toBe("the file");
});

test("one input can be inside another", async () => {
  const s = await setup();
  await stage(s, [
    { ref: s.directory, path: "tools" },
    { ref: s.file, path: "tools/sub/dist.tgz" },
  ]);
  expect(await read(s.files, "tools/sub/dist.tgz")).toBe("the file");
});

test("a store is only required if there are inputs", async () => {
  const s = await setup();
  const layout = runLayout("/workspace", { runUid: "u", attempt: 1 });
  await prepareRun(s.files, layout);
  await stageInputs(s.files, undefined, { inputs: [], layout, owner: "o", limits });
  const staging = stageInputs(s.files, undefined, { inputs: [{ ref: s.file, path: "x" }], layout, owner: "o", limits });
  await expect(staging).rejects.toThrow(
    /spec\.artifactInputs\[0\] \("dist\.tgz" to "x"\): the Runtime has no artifactStore/,
  );
});

test("replaces an input that an earlier attempt of the same step staged, even if it was changed", async () => {
  const s = await setup();
  const inputs = [
    { ref: s.file, path: "x" },
    { ref: s.directory, path: "tools" },
  ];
  await stage(s, inputs);
  await s.files.writeFile(`${work}/x`, bytes("scribbled over"));
  await s.files.writeFile(`${work}/tools/left`, bytes("left"));
  await stage(s, inputs, { attempt: 2 });
  await stage(s, inputs, { runUid: "another-run-of-the-step" });
  expect(await read(s.files, "x")).toBe("the file");
  expect(await s.files.stat(`${work}/tools/left`)).toBeUndefined();
});

test("a staged file can be replaced by a directory, and vice versa", async () => {
  const s = await setup();
  await stage(s, [{ ref: s.file, path: "x" }]);
  await stage(s, [{ ref: s.directory, path: "x" }], { attempt: 2 });
  expect(await read(s.files, "x/sub/data")).toBe("data");
  await stage(s, [{ ref: s.file, path: "x" }], { attempt: 3 });
  expect(await read(s.files, "x")).toBe("the file");
});

test("an input that another step staged is not replaced unless it is identical", async () => {
  const s = await setup();
  await stage(s, [
    { ref: s.file, path: "x" },
    { ref: s.directory, path: "tools" },
  ]);
  await stage(
    s,
    [
      { ref: s.file, path: "x" },
      { ref: s.directory, path: "tools" },
    ],
    { owner: "other" },
  );
  await s.files.writeFile(`${work}/x`, bytes("changed!"));
  await expect(stage(s, [{ ref: s.file, path: "x" }], { owner: "other" })).rejects.toThrow(
    /a file with different content already exists/,
  );
  await s.files.writeFile(`${work}/tools/sub/data`, bytes("DATA"));
  await expect(stage(s, [{ ref: s.directory, path: "tools" }], { owner: "other" })).rejects.toThrow(
    /a directory with different content/,
  );
  expect(await read(s.files, "x")).toBe("changed!");
  expect(await read(s.files, "tools/sub/data")).toBe("DATA");
});

test("a user's file with the same content is left unchanged and not recorded as staged", async () => {
  const s = await setup();
  await s.files.writeFile(`${work}/x`, bytes("the file"), 0o600);
  await stage(s, [{ ref: s.file, path: "x" }]);
  expect(await s.files.stat(`${work}/x`)).toMatchObject({ mode: 0o600 });
  await s.files.writeFile(`${work}/x`, bytes("edited"));
  await expect(stage(s, [{ ref: s.file, path: "x" }], { attempt: 2 })).rejects.toThrow(/different content/);
  expect(await read(s.files, "x")).toBe("edited");
});

type Arrange = (s: Setup) => Promise<unknown>;
const occupied: Record<string, { path?: string; directory?: boolean; arrange: Arrange; message: RegExp }> = {
  "a file of the user": {
    arrange: ({ files }) => files.writeFile(`${work}/x`, bytes("mine")),
    message: /a file with different content already exists/,
  },
  "a file of the same size": {
    arrange: ({ files }) => files.writeFile(`${work}/x`, bytes("THE FILE")),
    message: /different content/,
  },
  "an empty directory": {
    arrange: ({ files }) => files.makeDirectory(`${work}/x`),
    message: /a directory with different content/,
  },
  "a directory for a directory": {
    directory: true,
    arrange: ({ files }) => files.makeDirectory(`${work}/x/sub`),
    message: /a directory with different content/,
  },
  "a file for a directory": {
    directory: true,
    arrange: ({ files }) => files.writeFile(`${work}/x`, bytes("mine")),
    message: /a file with different content/,
  },
  "a link": {
    arrange: async ({ files }) => files.addEntry(`${work}/x`, "Symlink"),
    message: /a link with different content/,
  },
  "a pipe": { arrange: async ({ files }) => files.addEntry(`${work}/x`, "Other"), message: /a special file/ },
  "a link as a parent": {
    path: "l/x",
    arrange: async ({ files }) => files.addEntry(`${work}/l`, "Symlink"),
    message: /symbolic link; links are not followed/,
  },
  "a link as a distant parent": {
    path: "a/l/b/x",
    arrange: async ({ files }) => {
      await files.makeDirectory(`${work}/a`);
      files.addEntry(`${work}/a/l`, "Symlink");
    },
    message: /symbolic link/,
  },
  "a file as a parent": {
    path: "f/x",
    arrange: ({ files }) => files.writeFile(`${work}/f`, bytes("mine")),
    message: /not a directory/,
  },
};

test.each(Object.entries(occupied))(
  "rejects %s at the destination",
  async (_, { path = "x", directory, arrange, message }) => {
    const s = await setup();
    await arrange(s);
    const before = JSON.stringify(await s.files.list(work, 100));
    const staging = () => stage(s, [{ ref: directory ? s.directory : s.file, path }]);
    await expect(staging()).rejects.toThrow(message);
    await expect(staging()).rejects.toBeInstanceOf(ArtifactInputError);
    const after = (await s.files.list(work, 100)).filter(({ name }) => name !== ".kruntimes");
    expect(JSON.stringify(after)).toBe(before);
  },
);

test.each([
  ["/etc/x", /is absolute/],
  ["../x", /segment "\.\."/],
  ["a/../../x", /segment "\.\."/],
  ["", /path is empty/],
  ["a//x", /empty segment/],
  [".kruntimes/workspace-uid", /reserved name/],
  [".Kruntimes/x", /reserved name/],
  ["x\0y", /U\+0000/],
  ["n".repeat(256), /longer than 255/],
])("rejects %j as a destination", async (path, message) => {
  const s = await setup();
  await expect(stage(s, [{ ref: s.file, path }])).rejects.toThrow(message);
});

test("two inputs cannot have the same path", async () => {
  const s = await setup();
  const staging = stage(s, [
    { ref: s.file, path: "x" },
    { ref: s.directory, path: "x" },
  ]);
  await expect(staging).rejects.toThrow(/spec\.artifactInputs\[1\].*another artifact input has the same path/);
});

const wrongRefs: Record<string, { change: (ref: ArtifactRef) => ArtifactRef; message: RegExp }> = {
  "a wrong digest": {
    change: (ref) => ({ ...ref, digest: `sha256:${"0".repeat(64)}` }),
    message: /the downloaded data has digest sha256:/,
  },
  "a smaller size": {
    change: (ref) => ({ ...ref, sizeBytes: ref.sizeBytes - 1 }),
    message: /has 8 bytes, but should have 7/,
  },
  "a larger size": {
    change: (ref) => ({ ...ref, sizeBytes: ref.sizeBytes + 1 }),
    message: /has 8 bytes, but should have 9/,
  },
  "a deleted artifact": {
    change: (ref) => ({ ...ref, location: { filesystem: { path: "runs/producer/artifacts/gone" } } }),
    message: /nothing is stored at runs\/producer\/artifacts\/gone/,
  },
  "another driver": {
    change: (ref) => ({ ...ref, driver: "S3", location: { s3: { bucket: "b", key: "k" } } }),
    message: /driver S3/,
  },
  "another claim": {
    change: (ref) => ({
      ...ref,
      location: { filesystem: { path: "runs/producer/artifacts/dist.tgz", volumeClaimName: "x" } },
    }),
    message: /on claim x/,
  },
  "a file declared as a directory": { change: (ref) => ({ ...ref, type: "Directory" }), message: /archive is damaged/ },
};

test.each(Object.entries(wrongRefs))("rejected: %s", async (_, { change, message }) => {
  const s = await setup();
  const staging = () => stage(s, [{ ref: change(s.file), path: "x" }]);
  await expect(staging()).rejects.toThrow(message);
  await expect(staging()).rejects.toBeInstanceOf(ArtifactInputError);
  expect(await s.files.stat(`${work}/x`)).toBeUndefined();
});

test("rejects artifacts from another namespace", async () => {
  const s = await setup();
  const volume = memoryVolume({ now: () => 0 });
  const otherStore = createFilesystemStore({
    files: volume,
    owner: { ...owner, namespace: "other" },
    random: seededRandom(3),
  });
  const stored = await otherStore.put({ runUid: "theirs", name: "a" }, stream("secret"), { maxBytes: 100 });
  const ownStore = createFilesystemStore({ files: volume, owner, random: seededRandom(4) });
  const ref: ArtifactRef = { ...s.file, ...stored, name: "a" };
  await expect(stage({ files: s.files, store: ownStore }, [{ ref, path: "x" }])).rejects.toThrow(
    /another cluster or namespace/,
  );
});

test("an unsafe archive leaves nothing behind", async () => {
  const s = await setup();
  const archive = tarGz({ path: "good", content: "x" }, { path: "../evil", content: "x" });
  const stored = await s.store.put({ runUid: "hostile", name: "d" }, stream(archive), { maxBytes: 10_000 });
  const ref: ArtifactRef = { ...s.directory, ...stored, name: "d" };
  await expect(stage(s, [{ ref, path: "x" }])).rejects.toThrow(/unsafe entry/);
  expect(await s.files.stat(`${work}/x`)).toBeUndefined();
  expect(await s.files.stat(`${work}/evil`)).toBeUndefined();
});

test("detects data that was changed in the store", async () => {
  const s = await setup();
  s.faults.read = (chunk, path) => (path.includes("/artifacts/dist") ? Buffer.from(chunk).fill(0x78) : chunk);
  await expect(stage(s, [{ ref: s.file, path: "x" }])).rejects.toThrow(/the downloaded data has digest/);
});

test("rejects a store that sends more than it announced, even if the beginning is correct", async () => {
  const { file, files, store: realStore } = await setup();
  const open = async () => ({ sizeBytes: file.sizeBytes, read: () => oversizedContent(), close: async () => {} });
  let pieces = 0;
  async function* oversizedContent() {
    for (; pieces < 100; pieces++) yield bytes("the file");
  }

  const store = { ...realStore, open };
  await expect(stage({ files, store }, [{ ref: file, path: "x" }])).rejects.toThrow(/do not use this artifact/);
  expect([pieces, await files.stat(`${work}/x`)]).toEqual([1, undefined]);
});

test("retries if the store sends too little, and the Run never sees the partial input", async () => {
  const s = await setup();
  s.faults.read = (chunk, path) => (path.includes("/artifacts/dist") ? chunk.subarray(0, 3) : chunk);
  const staging = () => stage(s, [{ ref: s.file, path: "x" }]);
  await expect(staging()).rejects.toThrow(/sent 3 of 8 bytes/);
  await expect(staging()).rejects.toBeInstanceOf(StoreUnavailableError);
  expect(await s.files.stat(`${work}/x`)).toBeUndefined();
  delete s.faults.read;
  await staging();
  expect(await read(s.files, "x")).toBe("the file");
});

test("retries if the store is down", async () => {
  const s = await setup();
  s.faults.fail = (call, path) => (call === "read" && path.includes("/artifacts/dir") ? "Failed" : undefined);
  const inputs = [
    { ref: s.file, path: "x" },
    { ref: s.directory, path: "tools" },
  ];
  await expect(stage(s, inputs)).rejects.toBeInstanceOf(StoreUnavailableError);
  delete s.faults.fail;
  await stage(s, inputs);
  expect(await read(s.files, "tools/sub/data")).toBe("data");
});

test("a full workspace is an error that names the input", async () => {
  const s = await setup();
  const full = faultyFiles(s.files, { fail: (call) => (call === "write" ? "NoSpace" : undefined) });
  const layout = runLayout("/workspace", { runUid: "consumer", attempt: 1, workspace: "w" });
  await prepareRun(s.files, layout);
  const staging = stageInputs(full, s.store, { inputs: [{ ref: s.file, path: "x" }], layout, owner: "o", limits });
  await expect(staging).rejects.toThrow(/spec\.artifactInputs\[0\].*injected NoSpace/);
});

test("rejects an archive that expands too much", async () => {
  const s = await setup();
  const layout = runLayout("/workspace", { runUid: "consumer", attempt: 1, workspace: "w" });
  await prepareRun(s.files, layout);
  const request = { inputs: [{ ref: s.directory, path: "x" }], layout, owner: "o", limits: { ...limits, entries: 2 } };
  await expect(stageInputs(s.files, s.store, request)).rejects.toThrow(/more than 2 entries/);
});

test("an abort ends the staging with its reason", async () => {
  const s = await setup();
  await expect(
    stage(s, [{ ref: s.file, path: "x" }], { signal: AbortSignal.abort(new Error("cancelled")) }),
  ).rejects.toThrow("cancelled");
});

test("rejects gzip data that is not a tar archive", async () => {
  const s = await setup();
  const stored = await s.store.put({ runUid: "odd", name: "d" }, stream(gzipSync("just text")), { maxBytes: 10_000 });
  await expect(stage(s, [{ ref: { ...s.directory, ...stored, name: "d" }, path: "x" }])).rejects.toThrow(
    /archive is damaged/,
  );
});

test("a path may start with ./, and is the same path without it", async () => {
  const fixture = await setup();
  const input = { ref: fixture.file, path: "./dist.tgz" };
  await stage(fixture, [input]);
  expect(Buffer.from(await fixture.files.readFile(`${work}/dist.tgz`, 100)).toString()).toBe("the file");
  await expect(stage(fixture, [input, { ...input, path: "dist.tgz" }])).rejects.toThrow("the same path");
});
