import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

test("what a shell script removes at its end is settled when the trap is set", () => {
  // Expanded later, a variable can be that of the function which runs at that moment: an interrupted build once removed its checkout.
  const files = execFileSync("git", ["ls-files", "*.sh", ".ci/run", ".ci/full"], { encoding: "utf8" }).trim().split("\n");
  const late = files.flatMap((file) =>
    readFileSync(file, "utf8")
      .split("\n")
      .filter((line) => /trap '[^']*\brm\b[^']*\$/.test(line))
      .map((line) => `${file}: ${line.trim()}`),
  );
  expect(late).toEqual([]);
});
