import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { folderOf } from "#test/support/folders.ts";
import { commitOfFolder } from "./git-files.ts";

test("a folder has its commit, marked if the folder differs, and no filter of the repository runs", async () => {
  const cwd = await folderOf({ "app/a": "1", "dist/b": "1", ".gitignore": "dist", ".gitattributes": "* filter=x" });
  const git = (line: string) => execFileSync("git", line.split(" "), { cwd, encoding: "utf8" }).trim();
  for (const line of ["init -q", "add .", "-c user.name=a -c user.email=a@example.com commit -qm first"]) git(line);
  execFileSync("git", ["config", "filter.x.clean", "touch filtered; cat"], { cwd });
  const commit = git("rev-parse HEAD");

  await writeFile(join(cwd, "outside"), "");
  expect(await commitOfFolder(join(cwd, "app"))).toBe(commit);
  expect(await commitOfFolder(join(cwd, "dist"))).toBeUndefined();

  await writeFile(join(cwd, "app/a"), "2");
  expect(await commitOfFolder(join(cwd, "app"))).toBe(`${commit}-dirty`);
  expect(existsSync(join(cwd, "filtered"))).toBe(false);
});
