import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

test("shell scripts expand cleanup paths when the trap is set", () => {
  // A variable that is expanded later may belong to whichever function is running then. An interrupted build once
  // deleted its checkout this way.
  const files = execFileSync("git", ["ls-files", "*.sh", ".ci/run", ".ci/full"], { encoding: "utf8" })
    .trim()
    .split("\n");
  const late = files.flatMap((file) =>
    readFileSync(file, "utf8")
      .split("\n")
      .filter((line) => /trap '[^']*\brm\b[^']*\$/.test(line))
      .map((line) => `${file}: ${line.trim()}`),
  );
  expect(late).toEqual([]);
});
