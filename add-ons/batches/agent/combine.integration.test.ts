/** The names of files come from user code, so the agent must not hold any number of them. */

import { createHash, randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { filesPageBytes } from "#api/batches/limits.ts";
import { packIndexes } from "#api/batches/packed-indexes.ts";
import { tarHeader } from "#files/tar-header.ts";
import { defaultArtifactLimits } from "#stores/artifact-limits.ts";
import { only } from "#stores/streams.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { filesTarget, putSegment } from "./batch-results.ts";
import { combine } from "./combine.ts";
import { listArtifact } from "./list-artifact.ts";
import { readResults } from "./read-results.ts";

const newStore = () =>
  createMemoryStore({ owner: { clusterUid: "c", namespace: "n" }, random: seededRandom(1), now: () => 0 });

const limits = { ...defaultArtifactLimits, tree: { ...defaultArtifactLimits.tree, entries: 5000 } };
const pathsOf = (length: number, path: (index: number) => string) => Array.from({ length }, (_, index) => path(index));
const longPaths = pathsOf(4500, (index) => `${"d".repeat(250)}/`.repeat(16) + index);

test.each([
  ["long paths", longPaths, "longer than 16 MiB in total"],
  ["many directories", pathsOf(100, (index) => `${index}/${"d/".repeat(90)}f`), "more than 5000 files and directories"],
])("combining rejects files with %s", async (_, paths, message) => {
  const store = newStore();
  const digest = `sha256:${createHash("sha256").digest("hex")}`;
  const files = paths.map((path) => ({ path, sizeBytes: 0, digest, segment: 0, offset: 0 }));
  const lines = Buffer.from(`${JSON.stringify({ index: 0, files })}\n`);
  await putSegment(store, "uid", 0, { attempt: 1, succeeded: [0, 1], failed: [], lines });
  const ledger = { completions: 1, failed: "", segments: packIndexes([0, 1]) };
  const request = { ...ledger, batchUid: "uid", number: 1, attempt: 1, limits, clock: new VirtualClock() };
  await expect(combine(store, request)).rejects.toThrow(message);
});

test.each([
  ["long paths", longPaths, "longer than 16 MiB in total"],
  ["many files", pathsOf(5001, String), "more than 5000 entries"],
])("listing rejects a directory artifact with %s", async (_, paths, message) => {
  const store = newStore();
  const headers = paths.map((path) => tarHeader({ path, type: "File", mode: 0o644, size: 0, modifiedAt: 0 }));
  const archive = gzipSync(Buffer.concat([...headers, Buffer.alloc(1024)]), { level: 1 });
  const stored = await store.put({ runUid: "uid", name: "items" }, only(archive), { maxBytes: archive.length });
  const details = { contentType: "application/gzip", createdAt: "2026-01-01T00:00:00Z" };
  const ref = { name: "items", driver: store.driver, type: "Directory", ...stored, ...details } as const;
  await expect(listArtifact(store, ref, limits.tree)).rejects.toThrow(message);
});

test("the archive replaces the files of the segments exactly", async () => {
  const store = newStore();
  const clock = new VirtualClock();
  const shared = randomBytes(700);
  const segments = [
    { shared, large: randomBytes(filesPageBytes + 1000), empty: Buffer.alloc(0), text: Buffer.alloc(1_500_000, "ab") },
    { last: randomBytes(10), shared, renamed: shared },
  ];
  for (const [segment, contents] of segments.entries()) {
    let end = 0;
    const files = Object.entries(contents).map(([path, content]) => {
      const digest = `sha256:${createHash("sha256").update(content).digest("hex")}`;
      end += content.length;
      return { path, sizeBytes: content.length, digest, segment, offset: end - content.length };
    });
    const lines = Buffer.from(`${JSON.stringify({ index: segment, files })}\n`);
    await putSegment(store, "uid", segment, { attempt: 1, succeeded: [segment, segment + 1], failed: [], lines });
    await store.put(filesTarget("uid", segment), only(Buffer.concat(Object.values(contents))), { maxBytes: end });
  }

  const recorded = { failed: "", segments: packIndexes([0, 2]) };
  const batch = { attempt: 1, completions: 2 };
  const artifacts = await combine(store, { ...recorded, ...batch, batchUid: "uid", number: 7, limits, clock });
  const ledger = { ...recorded, pending: "", chunks: [], nextChunk: 8, artifacts };
  const read = (files: string) =>
    readResults(store, { ...batch, uid: "uid", hasEnded: true, ledger, query: { files } }, clock);
  const readPages = () => Promise.all(["0.0", "0.1", "1.0"].map(async (page) => (await read(page)).data));

  const before = await readPages();
  await store.deleteArtifacts("batch-uid", ["0.files", "1.files"]);
  expect((await readPages()).map((data, page) => data === before[page])).toEqual([true, true, true]);
  await expect(read("1.1")).rejects.toThrow("has no page 1");
  await store.deleteArtifacts("batch-uid", ["7.combined.files"]);
  await expect(read("0.0")).rejects.toThrow("have expired or were deleted");
});
