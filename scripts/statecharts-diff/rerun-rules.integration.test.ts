/** Edits the real table in a copy of the repository. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Planner, rerunSamplesFile, rerunSection } from "./rerun-rules.ts";
import { loadRevision } from "./revision.ts";

const repository = join(import.meta.dirname, "../..");
let root: string;
let original: Planner | undefined;

function load(): Planner | undefined {
  const revision = loadRevision(root);
  revision.close();
  return revision.planner;
}

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), "rerun-rules-test-"));
  execFileSync("git", ["init", "-q", root]);
  for (const path of ["machines/rerun", rerunSamplesFile, "package.json"])
    cpSync(join(repository, path), join(root, path), { recursive: true });
  writeFileSync(join(root, "machines/index.ts"), "export const lifecycles = [];");
  original = load();
});

afterAll(() => rmSync(root, { recursive: true, force: true }));

function reportOn(file: string, from: string | RegExp, to: string): string {
  const path = join(root, "machines/rerun", file);
  const text = readFileSync(path, "utf8");
  writeFileSync(path, text.replace(from, to));
  const edited = load();
  writeFileSync(path, text);
  return rerunSection(original, edited).join("\n");
}

test("an unchanged table is not reported", () => {
  expect(rerunSection(original, load())).toEqual([]);
});

test("a changed condition is shown with the job that is now kept", () => {
  const text = reportOn("rules.ts", "(hasGate || hadGate) && !neverRan", "hadGate && !neverRan");

  expect(text.match(/^### .*/gm)).toEqual(["### Changed rule `ApprovalOfOtherRun`"]);
  expect(text).toMatch(/^- .*\(hasGate \|\| hadGate\)/m);
  expect(text).toContain("**Example.** Reuse with an approval before a failure:");
  expect(text).toMatch(/\| approve \|.*`hasGate` \| run \(ApprovalOfOtherRun\) \| keep \|/);
});

test("a changed helper is reported for each rule that uses it", () => {
  const text = reportOn("graph.ts", "!gate.hasGate || gate.neverRan", "!gate.hasApprovers");

  expect(text.match(/(?<=^### Changed rule `)\w+/gm)).toEqual(["ApprovalOfOtherValues", "ApprovalWithoutCommit"]);
  expect(text).not.toContain("No example found");
});

test("a verb that loses a rule gets an example", () => {
  const text = reportOn("rules.ts", /(?<=name: "BypassedGate",\s+verbs: \["Retry"), "Skip"/, "");

  expect(text).toContain("| verbs | Retry, Skip | Retry |");
  expect(text).toContain("**Example.** Skip with a job with !failure() after a stopped gate:");
});

test("a removed rule and a new order are reported", () => {
  const rule = / {2}\{\n {4}name: "ApprovalOfOtherRun",.*?\n {2}\},\n/s;
  expect(reportOn("rules.ts", rule, "")).toMatch(/### Removed rule `ApprovalOfOtherRun`.*\*\*Example\./s);

  const twoRules = /( {2}\{\n {4}name: "Dependent",.*?\n {2}\},\n)( {2}\{.*?\n {2}\},\n)/s;
  expect(reportOn("rules.ts", twoRules, "$2$1")).toMatch(/^### Changed order of rules$/m);
});
