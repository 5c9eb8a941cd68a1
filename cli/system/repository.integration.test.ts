import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { download } from "./download-repository.ts";
import { changedFiles, inspectRepository } from "./repository.ts";

let root = "";
let origin = "";

const git = (directory: string, ...args: string[]) =>
  execFileSync("git", ["-C", directory, "-c", "user.name=Tester", "-c", "user.email=t@example.com", ...args], {
    encoding: "utf8",
  }).trim();

function commit(directory: string, file: string, text: string): string {
  writeFileSync(`${directory}/${file}`, text);
  git(directory, "add", ".");
  git(directory, "commit", "-qm", `Write ${text}`);
  return git(directory, "rev-parse", "HEAD");
}

beforeEach(() => {
  root = realpathSync(mkdtempSync(`${tmpdir()}/krt-repository-`));
  vi.stubEnv("HOME", root);
  origin = `${root}/server/acme/app`;
  mkdirSync(origin, { recursive: true });
  git(origin, "init", "-qb", "trunk");
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

test("a clone reports its commit, its base and the files that a push would change, but no credentials", async () => {
  const base = commit(origin, "old.txt", "one");
  const clone = `${root}/clone`;
  git(root, "clone", "-q", origin, clone);
  git(clone, "checkout", "-qb", "topic");
  git(clone, "remote", "set-url", "origin", "https://user:token@git.example.com/acme/app");
  const sha = commit(clone, "né w.txt", "two");
  writeFileSync(`${clone}/untracked.txt`, "");
  expect(await inspectRepository(`${clone}/ci.yml`)).toMatchObject({
    directory: clone,
    sha,
    branch: "topic",
    defaultBranch: "trunk",
    baseSha: base,
    origin: "https://git.example.com/acme/app",
    commit: { message: "Write two", parent: base, author: { name: "Tester" } },
  });
  expect(await changedFiles(clone, "upstream")).toEqual(["né w.txt", "untracked.txt"]);
});

test("a branch is downloaded again after a day, and the old copy is used if that fails", async () => {
  const read = async (thenAge: boolean) => {
    const result = await download(`${root}/server`, "acme/app", "trunk");
    if ("error" in result) throw new Error(result.error);
    if (thenAge) utimesSync(result.directory, 0, 0);
    return readFileSync(`${result.directory}/action.yml`, "utf8");
  };

  commit(origin, "action.yml", "one");
  expect(await read(false)).toBe("one");
  commit(origin, "action.yml", "two");
  expect(await read(true)).toBe("one");
  expect(await read(true)).toBe("two");
  rmSync(origin, { recursive: true });
  expect(await read(false)).toBe("two");
});

test.each([
  ["acme/app", "v9", /could not download v9 of .*acme\/app: .*v9/],
  ["acme/..", "trunk", /not valid/],
  ["acme/app", "..", /not valid/],
])("downloading %s@%s fails with the reason", async (repository, ref, reason) => {
  commit(origin, "action.yml", "one");
  expect(await download(`${root}/server`, repository, ref)).toEqual({ error: expect.stringMatching(reason) });
});
