import { createHash } from "node:crypto";
import { symlinkSync } from "node:fs";
import { expect, test } from "vitest";
import { testJob } from "../testing/job.ts";
import { glob, hashFiles } from "./glob.ts";

const files = { "a.js": "1", ".hidden.js": "2", "src/b.js": "3", "src/deep/c.ts": "4", "[x].txt": "5" };

test.each([
  ["*.js", [".hidden.js", "a.js"]],
  ["**/*.[jt]s\n!src/*.js\n# comment\n!.*", ["a.js", "src/deep/c.ts"]],
  ["./src/", ["src/b.js", "src/deep/c.ts"]],
  ["src\n!src/deep\nsrc/**/?.ts", ["src/b.js", "src/deep/c.ts"]],
  ["\\[x\\].txt", ["[x].txt"]],
  ["~/../workspace/a.js", ["a.js"]],
  ["missing/**", []],
  ["{a,b}.js\n@(a).js", []],
  ["[[:alpha:]].js", ["a.js"]],
])("%j matches %j", (patterns, expected) => {
  const job = testJob({ files });
  symlinkSync("..", `${job.workspace}/src/cycle`);
  const found = glob(patterns, { ...job, followLinks: patterns.startsWith("**") }).filter(
    ({ path, isDirectory }) => !isDirectory && !path.endsWith("cycle"),
  );
  expect(found.map(({ path }) => path.slice(job.workspace.length + 1))).toEqual(expected);
});

test("an escaped dot names the same directory as a plain one", () => {
  const job = testJob({ files });
  const find = (patterns: string) => glob(patterns, { ...job, followLinks: false });

  expect(find("src")).not.toEqual([]);
  expect(find("src\nsrc/\\.")).toEqual(find("src"));
});

test("a pattern with many wildcards does not backtrack on a long name", () => {
  const job = testJob({ files: { ["a".repeat(200)]: "1" } });
  expect(glob(`${"*a".repeat(30)}*b`, job)).toEqual([]);
});

test("hashFiles hashes the hashes of the matching files in the workspace", () => {
  const job = testJob({ files: { ...files, "../outside": "6" } });
  const sha = (data: string | Buffer) => createHash("sha256").update(data).digest();
  expect(hashFiles(["a.js", "src/*.js"], job)).toBe(sha(Buffer.concat([sha("1"), sha("3")])).toString("hex"));
  expect(hashFiles(["../outside"], job)).toBe("");
  expect(hashFiles([String.raw`\.\./outside`], job)).toBe("");
});
