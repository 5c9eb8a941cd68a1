import { expect, test } from "vitest";
import { firstLines } from "./step-names.ts";

test.each([
  ["a script", [{ run: "\n  make test \r\nmake install" }], ["make test"]],
  ["a script with a shebang", [{ run: "#!/usr/bin/env python3\nprint(1)" }], ["print(1)"]],
  ["an expression", [{ run: "login ${{ secrets.TOKEN }}" }], ["login ${{ secrets.TOKEN }}"]],
  ["a long line", [{ run: "x".repeat(61) }], [`${"x".repeat(59)}…`]],
  ["a repeated line", [{ run: "set -e\na" }, { run: "set -e\nb" }], ["set -e", "set -e (2)"]],
  [
    "a name or an ID",
    [
      { name: "Build it", run: "a" },
      { id: "b", run: "a" },
    ],
    [undefined, undefined],
  ],
  ["no script", [{ uses: "greet" }, { run: "#!/bin/sh" }], [undefined, undefined]],
])("the first lines of steps with %s", (_, steps, lines) => {
  expect(firstLines(steps)).toEqual(lines);
});
