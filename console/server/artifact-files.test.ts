import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { gzipSync, zstdCompressSync } from "node:zlib";
import { Header, type HeaderData, Pax } from "tar";
import { expect, test } from "vitest";
import { maxListedFiles, maxUnpackedBytes } from "../previews.ts";
import { fileIn, listFiles } from "./artifact-files.ts";

function entry(path: string, contents = "", fields: HeaderData = {}): Buffer {
  const blocks = Buffer.alloc(512 + Math.ceil(contents.length / 512) * 512);
  new Header({ path, type: "File", size: contents.length, ...fields }).encode(blocks);
  blocks.write(contents, 512);
  return blocks;
}

const archive = (...entries: Buffer[]) => Readable.from([gzipSync(Buffer.concat([...entries, Buffer.alloc(1024)]))]);

test("a file is read exactly, and links are left out", async () => {
  const long = "x".repeat(100_000);
  const link = entry("link", "", { type: "SymbolicLink", linkpath: "a" });
  const entries = [entry("a", long), link, entry("empty"), entry("b/c", `${long}c`), entry("d", "d")];
  const { files } = await listFiles("out", archive(...entries));
  expect(files.map(({ path }) => path)).toEqual(["a", "empty", "b/c", "d"]);
  const read = async (path: string) => text(await (await fileIn("out", archive(...entries), path)).open());
  expect(await Promise.all(["b/c", "empty", "d"].map(read))).toEqual([`${long}c`, "", "d"]);
  await expect(read("link")).rejects.toThrow("artifact out has no file link");
});

test("a listing ends at its limit", async () => {
  const entries = Array.from({ length: maxListedFiles + 1 }, (_, index) => entry(String(index)));
  const { files, hasMore } = await listFiles("out", archive(...entries));
  expect({ count: files.length, hasMore }).toEqual({ count: maxListedFiles, hasMore: true });
});

test("an archive that unpacks to too much is rejected", async () => {
  const mebibyte = gzipSync(Buffer.alloc(2 ** 20));
  const header = gzipSync(entry("zeros", "", { size: maxUnpackedBytes }));
  const bomb = Readable.from([header, ...Array(maxUnpackedBytes / 2 ** 20).fill(mebibyte)]);
  await expect(listFiles("out", bomb)).rejects.toThrow("the unpacked directory out is larger than 100 MiB");
});

test("a damaged archive is rejected", async () => {
  await expect(listFiles("out", archive(Buffer.alloc(512, "x")))).rejects.toThrow("artifact out is damaged");
});

test.each([
  ["gzip", gzipSync],
  ["zstd", zstdCompressSync],
])("a second layer of %s, which the size limit would not cover, is not unpacked", async (_, compress) => {
  const inner = compress(entry("a", "a"));
  await expect(listFiles("out", archive(inner))).rejects.toThrow("artifact out is damaged");
});

test("data after the end of an archive is not read", async () => {
  const mebibyte = gzipSync(Buffer.alloc(2 ** 20));
  const padded = Readable.from([gzipSync(entry("a", "a")), ...Array(maxUnpackedBytes / 2 ** 20).fill(mebibyte)]);
  expect((await listFiles("out", padded)).files).toEqual([{ path: "a", sizeBytes: 1 }]);
});

test("a listing has long paths, but no path that a file system would reject", async () => {
  const named = (length: number) => [new Pax({ path: "x".repeat(length) }).encode(), entry("short")];
  const { files } = await listFiles("out", archive(...named(4096), ...named(500_000)));
  expect(files.map(({ path }) => path.length)).toEqual([4096, "short".length]);
});

test.each([
  ["inside a file", 1024],
  ["between two files", 1536],
])("an archive that was cut off %s is rejected", async (_, length) => {
  const cut = Buffer.concat([entry("a", "x".repeat(1024)), entry("b", "b")]).subarray(0, length);
  await expect(listFiles("out", Readable.from([gzipSync(cut)]))).rejects.toThrow("artifact out is damaged: it ends");
});

test("an archive whose compressed data was cut off is rejected", async () => {
  const cut = gzipSync(entry("a", "x".repeat(1024))).subarray(0, 30);
  await expect(listFiles("out", Readable.from([cut]))).rejects.toThrow("artifact out is damaged");
});

test("a file has the name under which the agent unpacks it", async () => {
  const names = ["007", "line\nbreak", `${"é".repeat(60)}.txt`];
  const entries = names.flatMap((path) => [new Pax({ path }).encode(), entry("long-name")]);
  const { files } = await listFiles("out", archive(...entries));
  expect(files.map(({ path }) => path)).toEqual(names);
});
