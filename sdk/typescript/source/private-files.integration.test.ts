import { execFileSync } from "node:child_process";
import { symlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { folderOf } from "../../../test/support/folders.ts";
import { privateFilesWarning } from "./private-files.ts";

async function repositoryOf(files: Readonly<Record<string, string>>): Promise<string> {
  const directory = await folderOf(files);
  execFileSync("git", ["init", "--quiet", directory]);
  return directory;
}

test("a warning names ignored files, files for secrets, and links to them", async () => {
  const files = { ".gitignore": "*.pem\nout\n", "a/main.py": "", "a/key.pem": "", "a/.env": "", "a/out/x": "" };
  const directory = join(await repositoryOf(files), "a");
  await symlink("key.pem", join(directory, "inside"));
  expect(await privateFilesWarning(directory, { paths: [".env", "inside", "key.pem", "main.py", "out/x"] })).toMatch(
    /: \.env, inside, key\.pem, out\/$/,
  );
  expect(await privateFilesWarning(directory, { paths: ["main.py", "out/x"] })).toMatch(/: out\/$/);
  expect(await privateFilesWarning(directory, { paths: ["main.py"] })).toBeUndefined();
});

test("an ignored directory that the user has chosen causes no warning", async () => {
  const repository = await repositoryOf({ ".gitignore": "data\n", "data/a.csv": "" });
  expect(await privateFilesWarning(join(repository, "data"), { paths: ["a.csv"] })).toBeUndefined();
});

test("a key is named before many files of data", async () => {
  const data = Object.fromEntries(Array.from({ length: 30 }, (_, n) => [`${n}.csv`, ""]));
  const directory = await folderOf({ ".gitignore": "*.csv\n*.pem\n", ...data, "z.pem": "" });
  expect(await privateFilesWarning(directory, { paths: [...Object.keys(data), "z.pem"] })).toMatch(
    /: z\.pem, 0\.csv, .*, and 21 more$/,
  );
});
