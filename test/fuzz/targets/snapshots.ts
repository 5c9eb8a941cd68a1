import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import fc from "fast-check";
import { Pax } from "tar";
import { directDisk } from "#files/direct-disk.ts";
import { runLayout } from "#files/layout.ts";
import { FilesError } from "#files/port.ts";
import { prepareRun } from "#files/runs.ts";
import { openSystemFiles } from "#files/system-files.ts";
import { systemTrees } from "#files/system-trees.ts";
import { type RawEntry, tar } from "#runtime/artifacts/testing/archives.ts";
import { linkPrefix, savedDirectories } from "#runtime/snapshots/format.ts";
import { unpackSnapshot } from "#runtime/snapshots/unpack.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { stream } from "#stores/testing/streams.ts";
import { mutatedBytes } from "../mutate.ts";
import { defineTarget } from "../target.ts";
import { withChecksums } from "./archives.ts";

const limits = { entries: 20, bytes: 10_000, depth: 6 };
const directory = (path: string): RawEntry => ({ path, type: "Directory", mode: 0o755 });
const link = (path: string, linkpath: string): RawEntry => ({ path, type: "SymbolicLink", linkpath });
const origin = new Pax({ comment: ["/old/work", "/old/work", "/old/home"].map(encodeURIComponent).join(" ") }, true);
const contents: readonly RawEntry[][] = [
  [directory("work/bin"), { path: "work/bin/run", content: "#!/old/work/bin/python\n", mode: 0o4755 }],
  [link("work/link", `${linkPrefix}home/file`), directory("home"), { path: "home/file", content: "x" }],
  [
    { path: `work/${"ä".repeat(60)}`, pax: true },
    { path: "outputs", content: "a=1\n" },
  ],
  [link("work/up", ".."), { path: "work/up/escaped" }],
  [link("work/file", "../escaped"), { path: "work/file", content: "x" }],
  [{ path: "work/../escaped" }],
  [{ path: "work/large", content: "l".repeat(limits.bytes + 1) }],
  [{ path: "work/grows", content: "/old/work ".repeat(limits.bytes / 10) }],
];
const archives = contents.map((entries) => Buffer.concat([origin.encode(), tar(directory("work"), ...entries)]));
const tokens = ["../", "\0", "work/", "home", "outputs", "%", " ", "7777", "5", "2"].map((token) => Buffer.from(token));

/** Lists a tree without following links, and makes it readable and removable. */
function pathsBelow(parent: Buffer): string[] {
  return readdirSync(parent, { withFileTypes: true, encoding: "buffer" }).flatMap((entry) => {
    const path = Buffer.concat([parent, Buffer.from("/"), entry.name]);
    if (!entry.isSymbolicLink()) chmodSync(path, 0o700);
    return [path.toString(), ...(entry.isDirectory() ? pathsBelow(path) : [])];
  });
}

export const snapshots = (unpack = unpackSnapshot) =>
  defineTarget({
    name: "snapshots",
    holds: "any snapshot is restored or rejected, and writes only into the session's directories, within the limits",
    outcomes: ["restored", "rejected"],
    sliceRuns: 100,
    inputs: fc.oneof(fc.constantFrom(...archives), {
      weight: 9,
      arbitrary: mutatedBytes(archives, tokens).map(withChecksums),
    }),
    show: (archive) => archive.toString("base64"),
    async check(archive) {
      const root = mkdtempSync(`${tmpdir()}/fuzz-snapshot-`);
      using cleanup = new DisposableStack();
      cleanup.defer(() => rmSync(root, { recursive: true }));
      mkdirSync(`${root}/volume`);
      const files = await openSystemFiles(`${root}/volume`, directDisk);
      const trees = systemTrees(files, directDisk);
      const layout = runLayout(files.root, { runUid: "u", attempt: 1 });
      await prepareRun(files, layout);
      const saved = [...savedDirectories(layout).values()];
      const isOutside = (path: string) => ![...saved, layout.outputs].some((own) => `${path}/`.startsWith(`${own}/`));
      const outside = () => pathsBelow(Buffer.from(root)).filter(isOutside).sort();
      const before = outside();
      const error = await unpack({ files, trees, layout }, stream(archive, 700), limits).catch(
        (thrown: unknown) => thrown,
      );
      assert.deepEqual(outside(), before);
      let bytes = 0;
      for (const path of saved) for await (const { sizeBytes } of trees.read(path)) bytes += sizeBytes;
      assert(bytes <= limits.bytes, `${bytes} bytes were written`);
      if (error === undefined) return "restored";
      if (error instanceof ArtifactInvalidError || error instanceof FilesError) return "rejected";
      throw error;
    },
  });
