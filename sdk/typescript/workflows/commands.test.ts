import { expect, test } from "vitest";
import { humanizeCommand } from "./commands.ts";

test.each([
  ["::error file=src/a.js,line=12, col=5,title=a=b::Missing", "src/a.js:12:5: error: a=b: Missing"],
  ["::warning::50%25 of it%0D%0Ais old", "warning: 50% of it is old"],
  ["::group::Install", "▾ Install"],
  ["::endgroup::", ""],
  ["::unknown::as it is", "::unknown::as it is"],
])("%s", (line, words) => {
  expect(humanizeCommand(line)).toBe(words);
});
