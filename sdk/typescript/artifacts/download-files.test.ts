import { type FileHandle, mkdtemp, open, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, test, vi } from "vitest";
import { systemDownloadFiles } from "./download-files.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "download-"));
  return async () => {
    vi.restoreAllMocks();
    await rm(directory, { recursive: true });
  };
});

async function download(name: string): Promise<void> {
  const file = await systemDownloadFiles.openPartial(join(directory, name), "tag");
  await file.write(Buffer.from("content"), 0);
  await file.finish({ executable: true });
}

/** Makes the real file handles fail to sync a directory, as they do on Windows with `EPERM`. */
async function failDirectorySync(code: string): Promise<void> {
  await using handle = await open(directory, "r");
  const prototype: FileHandle = Object.getPrototypeOf(handle);
  vi.spyOn(prototype, "sync").mockImplementation(async function (this: FileHandle) {
    if ((await this.stat()).isDirectory()) throw Object.assign(new Error(code), { code });
  });
}

test.each(["EPERM", "EINVAL"])("a download succeeds where syncing a directory fails with %s", async (code) => {
  await failDirectorySync(code);
  await download("out");
  expect([await readdir(directory), await readFile(join(directory, "out"), "utf8")]).toEqual([["out"], "content"]);
});

test("a disk error while syncing the directory is reported", async () => {
  await failDirectorySync("EIO");
  await expect(download("out")).rejects.toThrow("EIO");
});

test("a file with the longest possible name can be downloaded", async () => {
  await download("n".repeat(255));
  expect(await readdir(directory)).toEqual(["n".repeat(255)]);
});

test.each([0o600, 0o400])("a download does not widen the mode %d of the file that it replaces", async (mode) => {
  await writeFile(join(directory, "out"), "old", { mode });
  await download("out");
  expect((await stat(join(directory, "out"))).mode & 0o777).toBe(mode);
});
