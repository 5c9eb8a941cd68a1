/**
 * Prints the names of all suites of `.ci/full`, or with a Git ref, the suites that the changes since that ref affect.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { filter } from "minimatch";
import { once } from "#util/once.ts";
import { repositoryFiles } from "../lint/files.ts";
import { suites } from "./suite-subjects.ts";
import { filesUsedBy } from "./test-files.ts";

const affectsAll = [
  "package-lock.json",
  ".ci/{full,lib.sh}",
  "vitest.config.ts",
  "test/setup/{add-ons,compile-cache,fast-check}.ts",
];

/** The tests of other tiers are next to the code, but no suite depends on them. */
const isOtherTest = (path: string): boolean => /\.test\.tsx?$/.test(path);

function matcher(globs: readonly string[]): (path: string) => boolean {
  const filters = globs.map((glob) => filter(glob, { dot: true }));
  return (path) => filters.some((matches) => matches(path));
}

const selectors = once(() => {
  const files = repositoryFiles(join(import.meta.dirname, "../.."));

  return Object.entries(suites).map(([name, { tests, subject }]) => {
    const isTest = matcher(tests);
    const isSubject = matcher([...subject, ...affectsAll]);
    const used = filesUsedBy([...files.keys()].filter(isTest), files);

    const isAffectedBy = (path: string) => isTest(path) || used.has(path) || (isSubject(path) && !isOtherTest(path));
    return { name, isAffectedBy };
  });
});

export function affectedSuites(paths: readonly string[]): string[] {
  return selectors()
    .filter(({ isAffectedBy }) => paths.some(isAffectedBy))
    .map(({ name }) => name);
}

const git = (...args: string[]): string[] => execFileSync("git", args, { encoding: "utf8" }).split("\0");

function printAffectedSuites(ref: string): void {
  if (spawnSync("git", ["rev-parse", "--verify", "--end-of-options", `${ref}^{commit}`]).status !== 0) {
    console.error(`"${ref}" is not a Git ref. Name the branch or commit to compare with, such as main.`);
    process.exit(2);
  }

  const affected = affectedSuites([
    ...git("diff", "-z", "--name-only", "--no-renames", "--merge-base", ref, "--"),
    ...git("ls-files", "-z", "--others", "--exclude-standard"),
  ]);

  if (affected.length === 0) console.error("No extended suite is affected.");
  else console.log(affected.join(" "));
}

if (import.meta.main) {
  const [ref] = process.argv.slice(2);
  if (ref === undefined) console.log(Object.keys(suites).join(" "));
  else printAffectedSuites(ref);
}
