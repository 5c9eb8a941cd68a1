/**
 * Checks that every test listed in docs/development/spec-coverage.md and docs/development/security-tests.md exists.
 * If you pass the JSON reports of all suites, it also checks that those tests ran and passed.
 *
 *   node scripts/spec-coverage.ts [REPORT...]
 */
import { readFileSync } from "node:fs";
import { checkExist, checkRan, parseCoverage } from "./spec-coverage/coverage.ts";
import { coveragePages, existingFile, ranTests } from "./spec-coverage/files.ts";

const reports = process.argv.slice(2);
const ran = reports.flatMap(ranTests);
for (const page of coveragePages) {
  const { rules, findings } = parseCoverage(readFileSync(page, "utf8"));
  findings.push(...checkExist(rules, existingFile));
  if (reports.length > 0) findings.push(...checkRan(rules, ran));
  for (const { line, message } of findings) console.error(`${page}:${line}: ${message}`);
  const tests = new Set(rules.flatMap(({ tests }) => tests.map(({ file, title }) => `${file} ${title}`)));
  console.log(`${page}: ${rules.length} rules, ${tests.size} tests`);
  if (findings.length > 0) process.exitCode = 1;
}
