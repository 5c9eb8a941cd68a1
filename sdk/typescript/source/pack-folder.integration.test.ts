import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { linkSync } from "node:fs";
import { chmod, readFile, stat, symlink, truncate, utimes, writeFile } from "node:fs/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { sourceLimits } from "#api/sources/folder.ts";
import { folderOf } from "#test/support/folders.ts";
import { describeLeftOut, packFolder, readFolder, SourceFolderError } from "./pack-folder.ts";

const empty = (...paths: string[]) => Object.fromEntries(paths.map((path) => [path, ""]));

test("tar restores binary files, long and non-ASCII names, and the executable bit", async () => {
  const long = `${"d".repeat(120)}/${"f".repeat(200)}.txt`;
  const files = { "bin/run": "#!/bin/sh\n", "é 1.bin": Buffer.of(0, 255, 13, 10), [long]: "long", "123": "" };
  const { archive } = await packFolder(await folderOf(files));
  const target = await folderOf({});
  execFileSync("tar", ["-xzf", "-", "-C", target], { input: archive, stdio: "pipe" });
  for (const [path, content] of Object.entries(files)) {
    expect(await readFile(`${target}/${path}`)).toEqual(Buffer.from(content));
    expect(((await stat(`${target}/${path}`)).mode & 0o100) !== 0).toBe(path === "bin/run");
  }
});

test("on Windows, scripts with a #! line and Linux binaries become executable", async () => {
  const folder = await folderOf({ binary: "\x7fELF", empty: "", script: "#!/bin/sh\n", text: "# !" });
  for (const name of ["binary", "script"]) await chmod(`${folder}/${name}`, 0o755);
  const { archive } = await packFolder(folder);
  for (const name of ["binary", "script"]) await chmod(`${folder}/${name}`, 0o666);
  expect((await packFolder(folder)).archive).not.toEqual(archive);
  using _ = vi.spyOn(process, "platform", "get").mockReturnValue("win32");
  expect((await packFolder(folder)).archive).toEqual(archive);
});

test("only paths, contents and executable bits affect the archive", async () => {
  const { archive } = await packFolder(await folderOf({ a: "1", "b/c": "2" }));
  const other = await folderOf({ ".env": "KEY=1", "b/c": "2", a: "1" });
  await utimes(`${other}/a`, 1000, 1000);
  await chmod(`${other}/a`, 0o600);
  expect((await packFolder(other)).archive).toEqual(archive);
  await chmod(`${other}/a`, 0o700);
  expect((await packFolder(other)).archive).not.toEqual(archive);
});

test("a folder has the same digest as in release 0.5.0, so its stored runs and uploads still match", async () => {
  vi.stubEnv("XDG_CACHE_HOME", await folderOf({}));
  onTestFinished(() => void vi.unstubAllEnvs());
  const folder = await folderOf({ a: "print(1)\n".repeat(150_000), "b/c": "2" });
  const digest = "f42ffd3f2d1576cfc15d9f648c88ca668839385c7d4bc2c4effaed1fd72c7b0a";
  expect(hash("sha256", (await packFolder(folder)).archive)).toBe(digest);
  expect(hash("sha256", await (await readFolder(folder)).pack())).toBe(digest);
});

test("Git data, installed packages, virtual environments and .env files are left out and reported", async () => {
  const files = empty(
    "app.py",
    "env/app.py",
    ".git/HEAD",
    "web/node_modules/a",
    "py311/pyvenv.cfg",
    ".env",
    "a/.env.prod",
  );
  const packed = await packFolder(await folderOf({ ...files, ".gitignore": "!.env\n" }));
  expect(packed.files).toEqual([".gitignore", "app.py", "env/app.py"]);
  expect(describeLeftOut(packed)).toBe(
    "left out .env, a/.env.prod (may contain secrets); .git (Git data); py311 (virtual environment); web/node_modules (installed packages)",
  );
});

test.each(["", "api", "api/v1"])("the folder %j of a repository has the files that Git would add", async (folder) => {
  const root = await folderOf({
    ".gitignore": "*.log\n/top\nbuild/\napi/v1/secret\n**/cache/*\n!**/cache/keep\n\\#hash\n",
    "api/.gitignore": "!keep.log\n/local\n*.TMP\n",
    ...empty("top", "a.log", "keep.log", "build/a", "#hash", "api/top", "api/build", "api/keep.log", "api/b.log"),
    ...empty("api/local", "api/a.tmp", "api/v1/local", "api/v1/secret", "api/v1/cache/a", "api/v1/cache/keep"),
  });
  execFileSync("git", ["init", "-q", root]);
  const listed = execFileSync("git", ["ls-files", "-o", "--exclude-per-directory=.gitignore"], {
    cwd: `${root}/${folder}`,
  });
  const { files } = await packFolder(`${root}/${folder}`);
  expect(files.toSorted()).toEqual(String(listed).trim().split("\n").sort());
});

test("a folder that its repository ignores can still be packed", async () => {
  const root = await folderOf({ ".git/HEAD": "", ".gitignore": "dist/\n*.js\n", "dist/app.js": "" });
  expect((await packFolder(`${root}/dist`)).files).toEqual(["app.js"]);
});

test("a symbolic link inside the folder is replaced by its target", async () => {
  const root = await folderOf({ "lib/a": "" });
  await symlink("lib", `${root}/alias`);
  await symlink("lib/a", `${root}/b`);
  expect((await packFolder(root)).files).toEqual(["alias/a", "b", "lib/a"]);
});

test.each([
  ["../outside", "which is outside the folder"],
  ["../app-2", "which is outside the folder"],
  ["missing", "whose target does not exist"],
  ["link", "whose target does not exist"],
  [".", "a directory that contains it"],
])("a symbolic link to %s is rejected unless it is ignored", async (target, reason) => {
  const root = `${await folderOf(empty("outside", "app-2/a", "app/a", "app/.env"))}/app`;
  await symlink(target, `${root}/link`);
  await expect(packFolder(root)).rejects.toThrow(new RegExp(`^"link" is a symbolic link.*${reason}; remove it`));
  await writeFile(`${root}/.gitignore`, "link");
  expect((await packFolder(root)).files).toEqual([".gitignore", "a"]);
});

test("a path that is missing, is a file, has no files or has an invalid name is rejected", async () => {
  const root = await folderOf(empty("file", "secrets/.env", "names/a\nb"));
  await expect(packFolder(`${root}/missing`)).rejects.toThrow(SourceFolderError);
  await expect(packFolder(`${root}/file`)).rejects.toThrow("is not a folder");
  await expect(packFolder(`${root}/secrets`)).rejects.toThrow("has no files to include; left out .env");
  await expect(packFolder(`${root}/names`)).rejects.toThrow("control character U+000A");
});

test("a folder that is too large is rejected before it is read", async () => {
  const root = await folderOf(empty("model.bin"));
  await truncate(`${root}/model.bin`, sourceLimits.bytes + 1);
  await expect(packFolder(root)).rejects.toThrow("exceeds the limit of 256 MiB at model.bin");
});

test("symbolic links cannot multiply a folder beyond the limit on files", async () => {
  const root = await folderOf(empty("files/0"));
  for (let n = 1; n < 200; n++) linkSync(`${root}/files/0`, `${root}/files/${n}`);
  for (let n = 0; n < sourceLimits.entries / 200; n++) await symlink("files", `${root}/${n}`);
  await expect(packFolder(root)).rejects.toThrow("has more than 20000 files and directories");
}, 60_000);
