/** What a runner of GitHub and its actions do in detail. One workflow prints it all, as lines `NAME= VALUE`. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { krt, workDirectory } from "../support/krt.ts";

const history = `
  git init -q -b main; git config user.name A; git config user.email a@example.com
  git remote add origin https://user:token@git.invalid/a/b.git
  mkdir tree; cd tree; for name in committed staged changed removed renamed; do echo old > $name; done
  git add ..; git commit -qm first
  git checkout -qb work; echo new > committed; git commit -qam second
  echo new | tee staged added; git add .; git rm -q removed; git mv renamed moved
  echo new | tee changed untracked ignored; echo ignored > ../.gitignore`;

let cwd = "";
let printed = "";

beforeAll(async () => {
  const HOME = await workDirectory();
  cwd = join(HOME, "project");
  await cp(join(import.meta.dirname, "github-runner"), cwd, { recursive: true });
  execFileSync("bash", ["-ec", history], { cwd });
  const inputs = ["--set", "github_event_name=release", "--set", "vars_WHERE=here"];
  const { out, err } = await krt(["local", "run", "--follow", "ci.yml", ...inputs], { cwd, env: { HOME } });
  printed = out + err;
  return () => rm(HOME, { recursive: true, force: true });
}, 180_000);

test.each([
  [
    "checkout has the branch at hand with all changes, staged or not",
    "tree",
    "work tree/added:new tree/changed:new tree/committed:new tree/moved:old tree/staged:new tree/untracked:new",
  ],
  ["a ref is no option of git", "option", "kept"],
  ["the context has the default branch, and no token of origin", "origin", "https://git.invalid main"],
  ["a variable with a dash has its value, and what is not there is empty", "odd", "dashed []"],
  ["outputs that are printed count", "printed", "50% 60%"],
  ["a variable with the workspace is a path for conditions and for Python, too", "placed", "True"],
  ["no line of a value ends it", "whole", "true"],
  ["a value without quotes that begins with ~/ is in HOME", "tilde", "c ~/kept"],
  ["inputs of the event are texts", "event", "true true"],
  ["hashFiles hashes the hashes of what is not excluded", "hash", hash("sha256", hash("sha256", "a\n", "buffer"))],
  ["hashFiles is empty if nothing matches, and hashes the files of a directory", "hashes", "true true"],
  ["the pattern of hashFiles can be computed", "computed-hash", "true"],
  ["a shell that is written out has only its own options", "shell", "0 u"],
  [
    "a cache is found by its exact key and its paths, and restored into this job",
    "cache",
    "false a/b [] ./out/deep/a.txt c",
  ],
  [
    "an artifact keeps the directories behind the first wildcard",
    "artifacts",
    "file/b two words/deep/z/b two words/link/b wild/deep/a.txt",
  ],
  ["an artifact of a computed matrix is taken by its name", "second", "2"],
  ["contexts can be printed whole", "whole-contexts", "main Linux"],
  ["setup-python reads a project's version and reports the path of Python", "python", "found"],
  [
    "a runner that is chosen late runs where it fits, and a pattern finds names that only their jobs knew",
    "chosen",
    "ubuntu-latest late-7-ubuntu n-1",
  ],
  ["the condition of a composite action is asked once", "once", "a b always 0"],
  ["a composite action ends with its first failure, which is its outcome", "failed", "a failure always failure"],
  ["timeout-minutes limits a composite action as a whole", "limited", "failure"],
  ["the steps of a composite action know of no failure before it", "after", "a b always"],
  ["a called workflow has the contexts of its caller", "called", "release here"],
])("%s", (_, name, value) => {
  expect(new RegExp(`\\| ${name}= (.*)`).exec(printed)?.[1], printed).toBe(value);
});

test("a workflow that calls itself is rejected", async () => {
  await writeFile(join(cwd, "wrong.yml"), "on: workflow_call\njobs: {j: {uses: ./wrong.yml}}");
  const { code, out, err } = await krt(["workflow", "lint", "wrong.yml"], { cwd });
  expect([code, out + err]).toEqual([2, expect.stringMatching(/wrong.*wrong/)]);
});
