import { expect, test } from "vitest";
import { checkPythonStrings } from "./python-strings.ts";

const program = "const a = `\nimport os, sys\nprint(${b})\n`;";

test.each([
  [program, [1]],
  ["\nString.raw`from pathlib import Path\nPath('\\x')`;", [2]],
  ["`${prelude}\nasync def main():\n    pass`;", [1]],
  [String.raw`const a = "import sys\nprint(1)";`, [1]],
  [String.raw`["import sys", "print(1)"].join("\n");`, [1]],
  ["`import site; site.addsitedir(${a})\\n`;", []],
  ['`import fs from "node:fs";\nimport { a } from "b";`;', []],
  ["/*\nimport os\nprint(1)\n*/", []],
])("%j is reported on the lines %j", (text, lines) => {
  expect(checkPythonStrings("runtime/a.ts", text).map(({ line }) => line)).toEqual(lines);
});

test.each(["runtime/a.test.ts", "runtime/testing/a.ts", "runtime/gen/programs.gen.ts", "scripts/bench/a.ts"])(
  "%s may have Python in a string",
  (file) => expect(checkPythonStrings(file, program)).toEqual([]),
);
