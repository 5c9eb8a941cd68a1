import { expect, test } from "vitest";
import { rejections, runSource } from "../testing/programs.ts";
import { templateOf } from "../testing/templates.ts";
import { compileScript, type ScriptOptions } from "./compile-script.ts";
import type { Language } from "./language.ts";

function sourceOf(text: string, language: Language, options: ScriptOptions = {}): string {
  const result = compileScript(templateOf(text), language, "run", options);
  return result.ok ? result.script.source : `rejected: ${result.errors.map((error) => error.message).join()}`;
}

const sources: Record<string, { text: string; language: Language; options?: ScriptOptions; want: string }> = {
  "a script for bash ends at the first failure, on the line that is there": {
    text: "a\nb",
    language: "bash",
    want: "set -eo pipefail; a\nb",
  },
  "a script for sh also ends at the first failure": { text: "a", language: "sh", want: "set -e; a" },
  "a #! line stays the first": {
    text: "#!/bin/bash -u\na",
    language: "bash",
    want: "#!/bin/bash -u\nset -eo pipefail; a",
  },
  "a #! line alone stays alone": { text: "#!/bin/sh", language: "sh", want: "#!/bin/sh" },
  "Python is left as it is": { text: "a = 1", language: "python", want: "a = 1" },
  "an unknown program gets a script without expressions unchanged": { text: "a", language: "other", want: "a" },
  "an expression that appears twice is one variable": {
    text: "echo @ € @",
    language: "sh",
    want: `set -e; echo "\${KRT_EXPR_1}" "\${KRT_EXPR_2}" "\${KRT_EXPR_1}"`,
  },
  "generated variable names do not collide with the script's": {
    text: "KRT_EXPR_1=x; echo @",
    language: "sh",
    want: `set -e; KRT_EXPR_1=x; echo "\${KRT_EXPR2_1}"`,
  },
  "generated variable names do not collide with the step's": {
    text: "echo @",
    language: "sh",
    options: { taken: ["KRT_EXPR_9", "KRT_EXPR2_"] },
    want: `set -e; echo "\${KRT_EXPR3_1}"`,
  },
};

test.each(Object.entries(sources))("%s", (_, { text, language, options, want }) => {
  expect(sourceOf(text, language, options)).toBe(want);
});

test("a step fails at its first failed command", () => {
  const source = sourceOf("printf a\nfalse\nprintf b", "bash");
  expect(runSource("bash", source, [""]).printed).toEqual(["aexit 1"]);
});

test.each([
  ["bash", true, "aexit 1"],
  ["sh", true, "aexit 1"],
  ["bash", false, "ab"],
  ["sh", false, "ab"],
] as const)("a failure inside a pipeline of %s, with pipefail: %s", (language, pipefail, want) => {
  const source = sourceOf("printf a\nfalse | true\nprintf b", language, { pipefail });
  expect(runSource(language, source, [""]).printed).toEqual([want]);
});

test.each([
  ['echo -n "a\\tb" {c,d}'],
  ['printf "%s" "$(false; echo reached)" @'],
  ['set -- "$0"; test -f "$1"; x=$(false; echo reached); echo "$x"'],
])("a pipeline does not change what sh does with %s", (command) => {
  const printed = (last: string) => runSource("sh", sourceOf(`#!/bin/sh\n${command}\n${last}`, "sh"), ["v"]).printed;
  expect(printed("true | true")).toEqual(printed("true"));
});

test("shell messages have the line numbers of the user's script", () => {
  const source = sourceOf("true\n\nno-such-command @", "bash");
  expect(runSource("bash", source, [""]).stderr).toMatch(/line 3: no-such-command/);
});

test("a script for an unknown program cannot have expressions", () => {
  expect(rejections("other", "x\n @")).toEqual([
    expect.stringMatching(/^2:2: expressions cannot be used in this script/),
  ]);
});

test("a script that grows beyond a Run's limit is rejected", () => {
  expect(sourceOf(`${"#".repeat(262_130)}\n@`, "node")).toMatch(
    /rejected: the script has \d+ characters including its variables/,
  );
});
