import { expect, test } from "vitest";
import { aRun } from "../testing/objects.ts";
import { shellAdvice } from "./shell-advice.ts";

const failed = (args: string[]) => {
  const run = aRun("a", { phase: "Failed", reason: "StartFailed" });
  return shellAdvice({ ...run, spec: { runtime: "bash", mode: { task: { args } } } });
};

test("a shell command line that was passed as a program gets advice to use bash -c", () => {
  expect(failed(["a | b"])).toContain("bash -c 'a | b' after");
  expect(failed(["echo 'hi'"])).toContain(String.raw`bash -c 'echo '\''hi'\'''`);
});

test("a missing program gets no shell advice", () => {
  expect(failed(["nosuch"])).toBeUndefined();
  expect(failed(["nosuch", "a | b"])).toBeUndefined();
});
