/** Uses a real volume, because only the kernel sets change times. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { openSystemFiles } from "#files/system-files.ts";
import { systemClock } from "#system/clock.ts";
import { systemRandom } from "#system/random.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { folderOf } from "#test/support/folders.ts";
import { Installations } from "./cache.ts";
import { Environments } from "./environments.ts";
import { findChanges } from "./find-changes.ts";

const { signal } = new AbortController();

/** Returns a Pod on which the job `first` has an environment. */
async function newPod() {
  const paths = ["site/a/__init__.py", "site/a/__pycache__/__init__.pyc", "site/b/data.txt"];
  const root = await folderOf({
    ...Object.fromEntries(paths.map((path) => [`first/python/${path}`, "1"])),
    "next/x": "",
  });
  const files = await openSystemFiles(root);
  const installations = new Installations({ files }, () => true);
  const deps = { files, clock: systemClock, random: systemRandom, logger: silentLogger, findChanges };
  const environments = new Environments(deps, installations);

  const library = `${installations.directoryOf("key")}/large.so`;
  const install = () =>
    installations.installOnce("key", { install: () => files.writeFile(library, Buffer.from("1")) }, signal);
  await install();

  async function touch(): Promise<number> {
    await files.writeFile(`${root}/first/record`, new Uint8Array());
    return (await files.stat(`${root}/first/record`))?.changedAt ?? 0;
  }

  await environments.lend(`${root}/first/python`, { key: "key", isNew: false }, touch);
  environments.noteSize(`${root}/first/python`, 100);

  return {
    root,
    install,
    installations,
    step: (script: string) => execFileSync("sh", ["-c", script], { cwd: `${root}/first/python/site` }),
    release: (isUnused?: () => boolean) => environments.release(`${root}/first`, isUnused),
    take: () => environments.take("key", `${root}/next/python`),
    /** Gives the spare environment to the job `first` again, after `prepare` has run in it. */
    async lendAgain(prepare: string) {
      expect(await environments.take("key", `${root}/first/python`)).toBe(true);
      execFileSync("sh", ["-c", prepare], { cwd: `${root}/first/python/site` });
      await environments.lend(`${root}/first/python`, { key: "key", isNew: false }, touch);
    },
  };
}

test("the next job gets an unchanged environment, without the bytecode that the first job wrote", async () => {
  const { root, step, release, take } = await newPod();
  step("cat b/data.txt && touch a/__pycache__/new.pyc");

  await release();

  expect(await take()).toBe(true);
  expect(readdirSync(`${root}/next/python/site/a/__pycache__`)).toEqual(["__init__.pyc"]);
  expect(existsSync(`${root}/first/python`)).toBe(false);
});

test.each([
  [
    "an edit that keeps the size and the time",
    "cp -p a/__init__.py ../../old; echo -n 2 > a/__init__.py; touch -r ../../old a/__init__.py",
  ],
  ["a new file", "touch b/cache.db"],
  ["a new empty directory", "mkdir c"],
  ["a deleted file", "rm b/data.txt"],
  ["a renamed directory", "mv b c"],
  ["another mode", "chmod 700 b"],
  ["a hard link from outside", "ln b/data.txt ../../link"],
  ["a link in place of the bytecode", "rm -r a/__pycache__; ln -s /tmp a/__pycache__"],
  ["deleted bytecode", "rm a/__pycache__/*"],
  ["a new file at the top", "touch ../pip.conf"],
  ["a link in place of the environment", "cd ../..; mv python other; ln -s other python"],
])("a job keeps its environment after %s", async (_, script) => {
  const { root, step, release, take } = await newPod();
  step(script);

  await release();

  expect(await take()).toBe(false);
  expect(existsSync(`${root}/first/python/site`)).toBe(true);
});

test.each(["b/data.txt", "b/added.txt"])("a later job's write to %s is noticed too", async (path) => {
  const { step, release, take, lendAgain } = await newPod();
  await release();
  await lendAgain("touch b/added.txt");
  await release();
  await lendAgain("true");

  step(`echo 2 > ${path}`);
  await release();

  expect(await take()).toBe(false);
});

test("an environment stays while a new Run arrives, and is taken back after that Run", async () => {
  const { release, take } = await newPod();
  const answers = [true, false];

  await release(() => answers.shift() ?? false);
  expect(await take()).toBe(false);

  await release();
  expect(await take()).toBe(true);
});

test("a spare environment counts toward the budget, and is removed before its installation", async () => {
  const { installations, install, release, take } = await newPod();
  await release();

  installations.capacityBytes = 399;
  await installations.trim();

  expect(await take()).toBe(false);
  expect(await install()).toBe(true);
});
