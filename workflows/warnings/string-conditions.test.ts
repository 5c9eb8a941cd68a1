import { expect, test } from "vitest";
import { stringConditionWarnings } from "./string-conditions.ts";

const inputs = { publish: { type: "boolean" }, note: {} } as const;
const warningsOf = (script: string) =>
  stringConditionWarnings({ inputs, steps: [{ run: script.replaceAll("@", "${{ inputs.publish }}") }] }).map(
    ({ path, message }) => `${path}: ${message}`,
  );

test.each([
  "if @:",
  "elif ready and not (@):",
  "while @ or a:",
  "x = 1 if @ else 2",
  "assert @, 'no'",
  "bool(@)",
  "if @ == True:",
  'if @ == "True":',
  "if (@ !== 'False') {",
  "publish = @\nif publish: pass",
  "if ${{ steps.a.outputs.changed }}:",
  "if (a && !@) {",
  "const x = @ ? 1 : 2",
])("%j uses a string as a Boolean", (script) => {
  expect(warningsOf(script)).toEqual([expect.stringMatching(/^spec.steps\[0\].run: 1:.*\}\} == "true"$/)]);
});

test.each([
  'if @ == "true":',
  'if "true" == @:',
  "if json.loads(@):",
  "print(@)",
  'if ${{ steps.a.outputs.python }} == "True":',
  "publish = @\nif publish == 'true': pass",
  "# if @:",
  "if ${{ inputs.note }}:",
  "if ${{ secrets.TOKEN }}:",
  "if @; then",
  "if (@); then",
  "[[ @ == true ]]",
  "publish=@",
])("%j causes no warning", (script) => {
  expect(warningsOf(script)).toEqual([]);
});
