/** The file patterns of `hashFiles()`, caches and artifacts. */

import { Minimatch, minimatch } from "minimatch";
import { isInside } from "#util/paths.ts";

export interface GlobBase {
  /** The directory that relative patterns start from. */
  readonly workspace: string;
  /** The directory that `~` stands for. */
  readonly home: string;
}

/** The syntax of GitHub's `@actions/glob`. File names are compared without Unicode normalization. */
const syntax = { dot: true, nobrace: true, noext: true, normalize: false, platform: "linux" } as const;

export interface Pattern {
  readonly excludes: boolean;
  readonly matcher: Minimatch;
  readonly onlyDirectories: boolean;
}

/** @param descendants whether a pattern that matches a directory also matches everything in it */
export function parsePatterns(text: string, base: GlobBase, descendants = true): Pattern[] {
  const lines = text.split(/[\r\n]+/).map((line) => line.trim());
  return lines
    .filter((line) => line !== "" && !line.startsWith("#"))
    .flatMap((line) => {
      const path = line.replace(/^[!\s]+/, "");
      const excludes = (line.slice(0, line.length - path.length).split("!").length - 1) % 2 === 1;
      const patternOf = (glob: string, onlyDirectories: boolean) => ({
        excludes,
        matcher: new Minimatch(absolute(glob, base), syntax),
        onlyDirectories,
      });
      const pattern = patternOf(path, path.endsWith("/"));
      return descendants ? [pattern, patternOf(`${path || "."}/*/**`, false)] : [pattern];
    });
}

function absolute(path: string, { workspace, home }: GlobBase): string {
  const isInHome = path === "~" || path.startsWith("~/");
  const names = path.startsWith("/") ? [] : namesOf(minimatch.escape(isInHome ? home : workspace));
  for (const name of namesOf(isInHome ? path.slice(1) : path)) {
    // The dots can be escaped.
    const literal = minimatch.unescape(name);
    if (literal === "..") names.pop();
    else if (literal !== ".") names.push(name);
  }

  return `/${names.join("/")}`;
}

const namesOf = (path: string): string[] => path.split("/").filter((name) => name !== "");

export function matches(patterns: readonly Pattern[], path: string, isDirectory: boolean): boolean {
  // With the final slash, `a/**` also matches `a`.
  const last = patterns.findLast(
    ({ matcher, onlyDirectories }) => (isDirectory || !onlyDirectories) && matcher.match(`${path}/`),
  );
  return last?.excludes === false;
}

export function mayContainMatch(patterns: readonly Pattern[], directory: string): boolean {
  const isDeeper = (glob: string) => glob.includes("**") || namesOf(glob).length > namesOf(directory).length;
  return patterns.some(
    ({ excludes, matcher }) => !excludes && isDeeper(matcher.pattern) && matcher.match(directory, true),
  );
}

/** Returns the paths before the first wildcard of each pattern, except for those that are inside another one. */
export function searchRoots(patterns: readonly Pattern[]): string[] {
  const included = patterns.filter(({ excludes }) => !excludes);
  const roots = included.map(({ matcher }) => {
    const segments = matcher.set[0]?.slice(1) ?? [];
    const wildcard = segments.findIndex((segment) => typeof segment !== "string");
    return `/${segments.slice(0, wildcard < 0 ? undefined : wildcard).join("/")}`;
  });

  const isNested = (path: string) => roots.some((directory) => directory !== path && isInside({ path, directory }));
  return [...new Set(roots)].filter((root) => !isNested(root));
}
