import { expect, test } from "vitest";
import { runSource } from "../testing/programs.ts";
import { withWorkingDirectoryInPath } from "./python-path.ts";

const body = `open("helpers.py", "w").write("value = 7"); open("json.py", "w").write("exit(1)")
import helpers, json, sys
print(json.dumps(helpers.value), __doc__, sys._getframe().f_lineno)`;

test.each([
  ["", "None 3"],
  ["#!/usr/bin/env python3\r\n\r\n  # comment\n", "None 6"],
  ['"""a\n\\""" b"""  # comment\nfrom __future__ import (\n  annotations,\n)\n', 'a\n""" b 8'],
  ["'a'\nfrom __future__ import annotations, division # comment\n", "a 5"],
  ['"a".join("b")\n', "None 4"],
  ["def f():\n  pass\n", "None 6"],
])("after %j, a script imports from its working directory, but prefers installed modules", (header, docAndLine) => {
  const result = runSource("python", withWorkingDirectoryInPath(header + body), [""]);
  expect(result).toMatchObject({ printed: [`7 ${docAndLine}\n`], stderr: "" });
});

test("a script with an unusual header still runs", () => {
  const source = withWorkingDirectoryInPath('("a")\nfrom __future__ import annotations\nprint(__doc__)');
  expect(runSource("python", source, [""]).printed).toEqual(["a\n"]);
});
