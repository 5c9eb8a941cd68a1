/**
 * Prints the names of all suites of `.ci/full`, or with a Git ref, the suites that the changes since that ref affect.
 */
import { execFileSync } from "node:child_process";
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
  "test/setup/{compile-cache,fast-check}.ts",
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

if (import.meta.main) {
  const [ref] = process.argv.slice(2);
  const git = (...args: string[]) => execFileSync("git", args, { encoding: "utf8" }).split("\0");
  const changed = ref && [
    ...git("diff", "-z", "--name-only", "--no-renames", "--merge-base", ref, "--"),
    ...git("ls-files", "-z", "--others", "--exclude-standard"),
  ];
  console.log((changed ? affectedSuites(changed) : Object.keys(suites)).join(" "));
}
