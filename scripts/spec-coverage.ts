/**
 * Checks that every test listed in docs/development/spec-coverage.md and docs/development/security-tests.md exists.
 * If you pass the JSON reports of test suites, it also checks that those tests ran and passed. `--only` and `--except` say which
 * folders the reports cover.
 *
 *   node scripts/spec-coverage.ts [--only FOLDER] [--except FOLDER]... [REPORT...]
 */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { checkExist, checkRan, type NamedTest, parseCoverage } from "./spec-coverage/coverage.ts";
import { coveragePages, existingFile, ranTests } from "./spec-coverage/files.ts";

const { values, positionals: reports } = parseArgs({
  options: { only: { type: "string", default: "" }, except: { type: "string", multiple: true, default: [] } },
  allowPositionals: true,
});
const isExpected = ({ file }: NamedTest): boolean =>
  file.startsWith(values.only) && !values.except.some((folder) => file.startsWith(folder));
const ran = reports.flatMap(ranTests);
for (const page of coveragePages) {
  const { rules, findings } = parseCoverage(readFileSync(page, "utf8"));
  findings.push(...checkExist(rules, existingFile));
  const expected = rules.map((rule) => ({ ...rule, tests: rule.tests.filter(isExpected) }));
  if (reports.length > 0) findings.push(...checkRan(expected, ran));
  for (const { line, message } of findings) console.error(`${page}:${line}: ${message}`);
  const tests = new Set(rules.flatMap(({ tests }) => tests.map(({ file, title }) => `${file} ${title}`)));
  console.log(`${page}: ${rules.length} rules, ${tests.size} tests`);
  if (findings.length > 0) process.exitCode = 1;
}
