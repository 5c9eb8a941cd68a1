import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { type RawEntry, tarGz } from "#runtime/artifacts/testing/archives.ts";
import { unpackDirectory } from "./unpack-directory.ts";

async function newDirectory(): Promise<string> {
  const directory = await mkdtemp(`${tmpdir()}/krt-unpack-test-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  return directory;
}

const unpack = (archive: Buffer, directory: string) =>
  unpackDirectory({ sizeBytes: archive.length }, directory, (path) => writeFile(path, archive));

const site = tarGz(
  { path: "empty", type: "Directory" },
  { path: "bin/run", content: "#!/bin/sh", mode: 0o4755 },
  { path: "index.html", content: "hello" },
);

test.each(["", "/new/site"])(
  "the directory '%s' gets the files, with no mode bits but the executable bit",
  async (path) => {
    const directory = (await newDirectory()) + path;
    await unpack(site, directory);

    expect((await readdir(directory, { recursive: true })).sort()).toEqual(["bin", "bin/run", "empty", "index.html"]);
    expect(await readFile(`${directory}/index.html`, "utf8")).toBe("hello");
    expect((await stat(`${directory}/bin/run`)).mode & 0o7100).toBe(0o100);
    expect((await stat(`${directory}/index.html`)).mode & 0o111).toBe(0);
  },
);

test("a directory that has files is rejected, even if they appear during the download", async () => {
  const parent = await newDirectory();
  const directory = `${parent}/site`;
  async function download(path: string): Promise<void> {
    await writeFile(path, site);
    await mkdir(directory);
    await writeFile(`${directory}/index.html`, "mine");
  }

  await expect(unpackDirectory({ sizeBytes: 1 }, directory, download)).rejects.toThrow("is not empty");
  await expect(unpackDirectory({ sizeBytes: 1 }, directory, expect.unreachable)).rejects.toThrow("is not empty");
  expect(await readdir(parent, { recursive: true })).toEqual(["site", "site/index.html"]);
  expect(await readFile(`${directory}/index.html`, "utf8")).toBe("mine");
});

const hostile: Record<string, [RawEntry, RegExp]> = {
  "a path that leaves the directory": [{ path: "../../escaped" }, /unsafe entry/],
  "a symbolic link": [{ path: "link", type: "SymbolicLink", linkpath: ".." }, /not links/],
  "a hard link": [{ path: "link", type: "Link", linkpath: "first" }, /not links/],
  "the same path twice": [{ path: "first" }, /twice/],
  "a file below a file": [{ path: "first/second" }, /EEXIST|ENOTDIR/],
  "a size above the limit": [{ path: "bomb", size: 2 ** 40 }, /more than 10 GiB/],
  "missing content": [{ path: "short", size: 100_000 }, /damaged/],
};

test.each(Object.entries(hostile))("an archive with %s leaves nothing behind", async (_, [entry, problem]) => {
  const parent = await newDirectory();

  await expect(unpack(tarGz({ path: "first" }, entry), `${parent}/site`)).rejects.toThrow(problem);
  expect(await readdir(parent)).toEqual([]);
});
