import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { sourceLimits } from "#api/sources/folder.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import { type RawEntry, tarGz } from "#runtime/artifacts/testing/archives.ts";
import { only } from "#stores/streams.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { uploadTarget } from "#stores/uploads.ts";
import { systemRandom as random } from "#system/adapters.ts";
import { unpackInlineArchive, unpackUpload } from "./archive.ts";
import { SourceFailedError } from "./port.ts";

const { signal } = new AbortController();
const now = () => 0;
const newFiles = () => new MemoryFiles({ root: "/w", now });
const names = async (files: MemoryFiles, path: string) => (await files.list(path, 10)).map(({ name }) => name);

test("an archive from `tar -c .` is unpacked", async () => {
  const files = newFiles();
  const archive = tarGz({ path: "./", type: "Directory" }, { path: "./run", mode: 0o755 }, { path: "./lib/a" });
  await unpackInlineArchive(files, archive.toString("base64"), "/w/source", signal);
  expect(await names(files, "/w/source")).toEqual(["lib", "run"]);
  expect((await files.stat("/w/source/run"))?.mode).toBe(0o755);
});

const hostile: Record<string, readonly [readonly RawEntry[], string]> = {
  "leaves the folder": [[{ path: "./../a" }], 'contains the segment ".."'],
  "has an absolute path": [[{ path: "/w/a" }], "is absolute"],
  "has a symbolic link": [[{ path: "a", type: "SymbolicLink", linkpath: "/w" }], "not links or devices"],
  "has a hard link": [[{ path: "a", type: "Link", linkpath: "../b" }], "not links or devices"],
  "names a file twice": [[{ path: "a" }, { path: "./a" }], "twice"],
  "repeats its root": [Array(2).fill({ path: "./", type: "Directory" }), "twice"],
  "writes to the reserved directory": [[{ path: ".kruntimes/a" }], "reserved name"],
  "unpacks to too much": [[{ path: "a", size: sourceLimits.bytes + 1 }], "more than 256 MiB"],
};

test.each(Object.entries(hostile))("an archive that %s is rejected", async (_, [entries, why]) => {
  const files = newFiles();
  const unpacked = unpackInlineArchive(files, tarGz(...entries).toString("base64"), "/w/source", signal);
  await expect(unpacked).rejects.toThrow(SourceFailedError);
  await expect(unpacked).rejects.toThrow(why);
  expect(await names(files, "/w")).toEqual(["source"]);
});

test("an upload is unpacked only if the store has it with the right digest", async () => {
  const files = newFiles();
  const store = createMemoryStore({ owner: { clusterUid: "c", namespace: "a" }, random, now });
  const archive = tarGz({ path: "a" });
  const upload = { digest: `sha256:${createHash("sha256").update(archive).digest("hex")}`, sizeBytes: archive.length };
  const paths = { directory: "/w/source", scratch: "/w" };
  const put = (bytes: Buffer) => store.put(uploadTarget(store, upload.digest), only(bytes), { maxBytes: 1000 });
  await expect(unpackUpload(files, undefined, upload, paths, signal)).rejects.toThrow("has no artifactStore");
  await expect(unpackUpload(files, store, upload, paths, signal)).rejects.toThrow("upload the folder again");
  // Byte 4 is part of the time in the gzip header, so this archive is valid and has the same size.
  await put(Buffer.from(archive).fill(1, 4, 5));
  await expect(unpackUpload(files, store, upload, paths, signal)).rejects.toThrow("the expected digest");
  expect(await names(files, "/w")).toEqual([]);
  await put(archive);
  await unpackUpload(files, store, upload, paths, signal);
  expect([await names(files, "/w"), await names(files, "/w/source")]).toEqual([["source"], ["a"]]);
});
