import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const [, exempt = ""] = /^\[mypy-(.+)\]\n(?:disallow_.+\n)+/m.exec(readFileSync("mypy.ini", "utf8")) ?? [];

// A new module with the same name would inherit a forgotten exemption.
test.each(exempt.split(","))("the module %s still needs its exemption in mypy.ini", (name) => {
  const sources = globSync(`{runtime,add-ons/*}/agent/*/programs/${name}.py`).map((file) => readFileSync(file, "utf8"));
  expect(sources).toEqual([expect.stringMatching(/^ *(async )?def .*\):$/m)]);
});
