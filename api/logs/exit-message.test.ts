import { expect, test } from "vitest";
import { exitOf, explainExitCode, summarizeExit } from "./exit-message.ts";

test("the explanation of exit code 141 stays in the short forms of a message", () => {
  const status = `exit code 141: ${explainExitCode(141)}`;
  const message = `${status}: reading\nError: cut off`;
  expect(exitOf(message)).toBe(status);
  expect(summarizeExit(message)).toBe(`${status}: Error: cut off`);
  expect(explainExitCode(1)).toBeUndefined();
});
