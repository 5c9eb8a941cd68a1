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

/** A message that quotes a program's output ends with the assertion, so both ends are kept. */
function excerpt(message: string): string {
  const text = message.replace(/(\n +at .*)+$/, "");
  return text.length <= 1000 ? text : `${text.slice(0, 400)}\n  [...]\n${text.slice(-600)}`;
}

const [path = "", code = "1"] = process.argv.slice(2);
const report = JSON.parse(readFileSync(path, "utf8")) as Report;
let failed = report.numFailedTests + report.numPendingTests + report.numTodoTests;
for (const { name, message, assertionResults } of report.testResults) {
  if (message) console.error(`FAILED: ${name}: ${excerpt(message)}`);
  for (const { fullName, status, failureMessages = [] } of assertionResults) {
    if (status !== "passed") console.error(`FAILED: ${name}: ${fullName}\n  ${excerpt(failureMessages[0] ?? status)}`);
  }
}
if (failed === 0 && code !== "0") {
  failed = 1;
  console.error(`FAILED: ${path}: an error outside of its tests`);
}
console.log(`${report.numPassedTests} ${failed}`);
