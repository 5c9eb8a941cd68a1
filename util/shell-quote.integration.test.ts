import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { describe, expect, onTestFinished, test } from "vitest";
import { shellArgument, shellQuote } from "./shell-quote.ts";

const commandNames = ["a=b", "if", "~", "it's"];
const examples = ["", "~/a", "a=~", "a=b:~", "{a,b}", "{1..3}", "#a", "*", "$HOME", "a\n", "-n", "%1", ...commandNames];
const word = fc.string({ unit: fc.constantFrom(..."ab1_./@%+=:,-~'\"\\$`!#*?[]{}()<>|&;^ \t\n\ré😀"), maxLength: 6 });

/** The directory has files, so that an unquoted wildcard changes the output. */
function directoryWithCommands(): string {
  const directory = mkdtempSync(join(tmpdir(), "shell-quote-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));

  const program = `#!/bin/sh\nprintf '%s\\0' "\${0##*/}"\n`;
  for (const name of commandNames) writeFileSync(join(directory, name), program, { mode: 0o755 });
  return directory;
}

describe.each(["/bin/bash", "/bin/sh"])("%s", (shell) => {
  function printedBy(script: string, cwd: string): string[] {
    const output = execFileSync(shell, { input: script, cwd, env: { PATH: cwd, HOME: cwd }, encoding: "utf8" });
    return output.split("\0").slice(0, -1);
  }

  test.each([shellQuote, shellArgument])("receives every argument unchanged from %o", (quote) => {
    const directory = directoryWithCommands();
    const hasSameWords = fc.property(fc.array(word, { maxLength: 1000, size: "max" }), (generated) => {
      const words = [...examples, ...generated];
      expect(printedBy(`printf '%s\\0' ${words.map(quote).join(" ")}`, directory)).toEqual(words);
    });
    fc.assert(hasSameWords, { numRuns: 5 });
  });

  test("runs a command whose quoted name looks like syntax", () => {
    expect(printedBy(commandNames.map(shellQuote).join("\n"), directoryWithCommands())).toEqual(commandNames);
  });
});

test("only the arguments that need quotes get them", () => {
  const words = ["--set-output", "name=VALUE", "me@example.com", "./a.yaml", "", "~", "a b", "=ls"];
  expect(words.map(shellArgument).join(" ")).toBe("--set-output name=VALUE me@example.com ./a.yaml '' '~' 'a b' '=ls'");
});
