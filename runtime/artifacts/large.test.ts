/** Sizes beyond 32 bits and beyond a plain tar header. The files are sparse, and only their ends are read. */
import { appendFile, mkdir, mkdtemp, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { readAll } from "#files/bytes.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { type ArtifactLimits, artifactLimitsFor, defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { minCheckedBytes } from "#stores/free-space.ts";
import { readTarGz } from "#stores/read-tar.ts";
import { only } from "#stores/streams.ts";
import { Guard } from "#stores/tar-guard.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { collectArtifacts } from "./collect.ts";
import { packDirectory } from "./pack.ts";
import { walkTree } from "./walk.ts";

const gibibyte = 2 ** 30;
const sizes = [6 * gibibyte + 1, 8 * gibibyte, 100 * gibibyte];

async function setup(sizeBytes: number, freeBytes = sizeBytes - 1) {
  const root = await mkdtemp(`${tmpdir()}/krt-large-`);
  onTestFinished(() => rm(root, { recursive: true }));
  const directory = `${root}/out`;
  await mkdir(directory);
  await writeFile(`${directory}/model`, "");
  await truncate(`${directory}/model`, sizeBytes);
  const files = await openSystemFiles(root);
  const owner = { clusterUid: "c", namespace: "n" };
  const store = createFilesystemStore({ files, owner, random: seededRandom(1), freeBytes: async () => freeBytes });
  const collect = (limits: ArtifactLimits) =>
    collectArtifacts(files, store, { directory, runUid: "u", runtime: "bash", limits, now: () => 0 });
  return { root, directory, files, store, collect };
}

test.each(sizes)("a file of %d bytes needs a higher limit, and free space in the store", async (sizeBytes) => {
  const { files, root, collect } = await setup(sizeBytes);
  await expect(collect(defaultArtifactLimits)).rejects.toThrow("4 GiB; raise spec.artifactStore.maxArtifactBytes");
  await expect(collect(artifactLimitsFor(sizeBytes))).rejects.toThrow(`needs ${sizeBytes} bytes, but only`);
  expect(await files.stat(`${root}/runs`)).toBeUndefined();
});

async function setupDirectory(freeBytes: number) {
  const fixture = await setup(minCheckedBytes, freeBytes);
  const { files, directory } = fixture;
  await files.makeDirectory(`${directory}/tree`);
  await files.rename(`${directory}/model`, `${directory}/tree/model`);
  return fixture;
}

test("a directory that does not fit into the store is rejected before anything is written", async () => {
  const { files, root, collect } = await setupDirectory(1000);
  await expect(collect(defaultArtifactLimits)).rejects.toMatchObject({ isFull: true });
  expect(await files.stat(`${root}/runs`)).toBeUndefined();
});

test("a directory that fits only when it is compressed is stored", { timeout: 60_000 }, async () => {
  const { collect } = await setupDirectory(minCheckedBytes / 10);
  expect(await collect(defaultArtifactLimits)).toMatchObject([{ name: "tree" }]);
});

test.each(sizes)("the archive of a directory records and admits a file of %d bytes", async (sizeBytes) => {
  const { files, directory } = await setup(sizeBytes);
  const { tree } = artifactLimitsFor(sizeBytes);
  const archive = packDirectory(files, directory, walkTree(files, directory, tree, "out"), "out");
  const reading = readTarGz(archive, async (entry) => {
    new Guard(tree).admit(entry);
    throw new Error("only the header is read", { cause: entry });
  });
  await expect(reading).rejects.toMatchObject({ cause: { path: "model", sizeBytes } });
});

test.each(sizes)("a download can resume after %d bytes", async (offset) => {
  const { root, store } = await setup(1);
  const target = { runUid: "u", name: "a" };
  await store.put(target, only(Buffer.alloc(0)), { maxBytes: 1 });
  await truncate(`${root}/runs/u/artifacts/a`, offset);
  await appendFile(`${root}/runs/u/artifacts/a`, "end");
  const opened = await store.open(store.locate(target));
  onTestFinished(() => opened.close());
  expect([opened.sizeBytes, String(await readAll(opened.read(offset)))]).toEqual([offset + 3, "end"]);
});
