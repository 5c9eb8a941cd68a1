/**
 * Prints `PASSED FAILED` for a vitest JSON report, and lists the failures on standard error. Skipped tests count as failures, so
 * that nothing is skipped silently. So does a run that fails without a failed test, such as a suite that does not load or an
 * unhandled error.
 */
import { readFileSync } from "node:fs";

interface Report {
  numPassedTests: number;
  numFailedTests: number;
  numPendingTests: number;
  numTodoTests: number;
  testResults: {
    name: string;
    message?: string;
    assertionResults: { fullName: string; status: string; failureMessages?: string[] }[];
  }[];
}

const [path = "", code = "1"] = process.argv.slice(2);
const report = JSON.parse(readFileSync(path, "utf8")) as Report;
let failed = report.numFailedTests + report.numPendingTests + report.numTodoTests;
for (const { name, message, assertionResults } of report.testResults) {
  if (message) console.error(`FAILED: ${name}: ${message.slice(0, 500)}`);
  for (const { fullName, status, failureMessages = [] } of assertionResults) {
    if (status !== "passed")
      console.error(`FAILED: ${name}: ${fullName}\n  ${(failureMessages[0] ?? status).slice(0, 500)}`);
  }
}
if (failed === 0 && code !== "0") {
  failed = 1;
  console.error(`FAILED: ${path}: an error outside of its tests`);
}
console.log(`${report.numPassedTests} ${failed}`);
