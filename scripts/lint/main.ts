import { checkAddOns } from "./add-ons.ts";
import { check } from "./architecture.ts";
import { repositoryFiles } from "./files.ts";
import { checkLinks } from "./links.ts";
import { checkNpx } from "./npx.ts";
import { checkPhases } from "./phases.ts";
import { checkWording } from "./wording.ts";

const files = repositoryFiles(".");
const findings = [
  ...[...files].flatMap(([file, text]) => [
    ...(/\.tsx?$/.test(file) ? [...check(file, text), ...checkAddOns(file, text), ...checkPhases(file, text)] : []),
    ...checkNpx(file, text),
    ...checkWording(file, text),
  ]),
  ...checkLinks(files),
];
for (const { file, line, message } of findings) console.error(`${file}:${line}: ${message}`);
process.exitCode = findings.length === 0 ? 0 : 1;
