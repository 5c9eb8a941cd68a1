import { checkAddOns } from "./add-ons.ts";
import { check } from "./architecture.ts";
import { checkAssertions } from "./assertions.ts";
import { repositoryFiles } from "./files.ts";
import { checkLinks } from "./links.ts";
import { checkObjectCalls } from "./object-calls.ts";
import { checkPhases } from "./phases.ts";
import { checkPythonStrings } from "./python-strings.ts";

const files = repositoryFiles(".");
const rules = [check, checkAddOns, checkPhases, checkAssertions, checkObjectCalls, checkPythonStrings];
const findings = [
  ...[...files].flatMap(([file, text]) => (/\.tsx?$/.test(file) ? rules.flatMap((rule) => rule(file, text)) : [])),
  ...checkLinks(files),
];
for (const { file, line, message } of findings) console.error(`${file}:${line}: ${message}`);
process.exitCode = findings.length === 0 ? 0 : 1;
