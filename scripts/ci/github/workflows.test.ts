import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

const directory = join(import.meta.dirname, "../../../.github/workflows");

describe.each(readdirSync(directory))("%s", (file) => {
  const lines = readFileSync(join(directory, file), "utf8")
    .replaceAll("\\\n", "")
    .split("\n")
    .filter((line) => !line.trimStart().startsWith("#"));
  const linesMatching = (pattern: RegExp) => lines.filter((line) => pattern.test(line));

  test("pins the version of each runner", () => {
    expect(linesMatching(/\b(ubuntu|macos|windows)-latest\b/)).toEqual([]);
  });

  test("does not ask sudo to preserve all variables, which Ubuntu 26.04 ignores", () => {
    expect(linesMatching(/\bsudo\s(.*\s)?(--preserve-env|-[a-zA-Z]*E[a-zA-Z]*)(\s|$)/)).toEqual([]);
  });

  test("passes CI to the stages that run as root, so that skipped tests fail", () => {
    expect(linesMatching(/\bsudo\s.*\.ci\/run/).filter((line) => !/\bCI\b/.test(line))).toEqual([]);
  });
});
