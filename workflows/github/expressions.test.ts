import { expect, test } from "vitest";
import { asExpression, type Names, translateCondition, translateText } from "./expressions.ts";
import { markerExpression, markersIn } from "./markers.ts";

/** Names that show what they were asked. */
const names: Names = {
  services: {},
  onThisMachine: () => {},
  input: (context, path) => `<${context} ${path.join("/")}>`,
  hasVariable: (name) => name === "FIXED",
  secret: (name) => `<secret ${name}>`,
  isAbsent: (_, member) => member === "absent",
  step: (id) => `own-${id}`,
  runner: { os: "Linux" },
  ask: (kind, name) => `<${kind} ${name}>`,
  problem: (message) => expect.unreachable(message),
};

test.each<[source: string, inText: string, inCondition?: string]>([
  ["contains ('it''s github.sha', true)", "contains ('it''s github.sha', true)"],
  ["GitHub.event['pull_request'].labels.*.name", "<github event/pull_request/labels/*/name>"],
  ["github.event.inputs.v", "format('{0}', <event v>)"],
  ["github.event.inputs", "<github event/inputs>"],
  ["github.token || secrets.A", "<secret GITHUB_TOKEN> || <secret A>"],
  ["github.run_id, github.job, github.run_attempt", "run.uid, job.id, run.attempt"],
  ["vars.a, inputs.b, matrix.c, matrix.absent", "<vars a>, <inputs b>, matrix.c, ''"],
  ["runner.OS, runner.other", "'Linux', ''"],
  ["env.FIXED, env.V", "env.FIXED, <var V>"],
  ["env.V", markerExpression("var", "V"), "<var V>"],
  ["runner.temp", markerExpression("var", "RUNNER_TEMP"), "<var RUNNER_TEMP>"],
  ["hashFiles('a', '!b''s')", markerExpression("hash", "a|!b's"), "<hash a|!b's>"],
  ["hashFiles('@a')", "<hash @a>"],
  ["!hashFiles('a')", "!<hash a>"],
  ["hashFiles('a') != ''", "<hash a> != ''"],
  ["steps.a.outputs.v", "(steps.own-a.outputs.v || '')", "steps.own-a.outputs.v"],
  ["needs.a.outputs.v", "(needs.a.outputs.v || '')", "needs.a.outputs.v"],
  ["steps.a.outputs, needs.a.outputs, needs.a.result", "steps.own-a.outputs, needs.a.outputs, needs.a.result"],
])("%s", (source, inText, ...[inCondition = inText]) => {
  expect(translateText(`a \${{${source} }} b`, names)).toBe(`a \${{ ${inText} }} b`);
  expect([source, ` \${{${source}}}\n`].map((text) => translateCondition(text, names))).toEqual([
    inCondition,
    inCondition,
  ]);
});

test.each([
  ["${{ vars.a }} && ${{ vars.b }}", "( <vars a> ) && ( <vars b> )"],
  ["always() && ${{ vars.b }}", "always() && ( <vars b> )"],
  ["${{ vars.a == '}}' }}", " <vars a> == '}}' "],
  [`contains(fromJSON('{"a":{"b":1}}'), 1)`, `contains(fromJSON('{"a":{"b":1}}'), 1)`],
])("braces in a condition are brackets, except in its texts: %s", (text, expected) => {
  expect(translateCondition(text, names)).toBe(expected);
});

test.each([
  ["hashFiles(env.FIXED)", "written out"],
  ["hashFiles('a')", "hashFiles is known to the machine"],
  ["env.V", "V is known to the machine"],
])("%s cannot be asked before any step", (source, said) => {
  expect(() => translateCondition(source, { ...names, ask: () => undefined })).toThrow(said);
});

test.each([
  ["it's {so}", "'it''s {so}'"],
  ["{${{ a }}-${{ '}}' }}", "format('{{{0}-{1}', a, '}}')"],
  ["${{ inputs.n }}", "format('{0}', inputs.n)"],
  ["${{ secrets.A }}", "secrets.A"],
  ["x${{ env.A }}", "format('x{0}', env.A)"],
])("the text %s as one expression", (text, expected) => expect(asExpression(text)).toBe(expected));

test("the markers of a spec are found once each, as the shell will see them", () => {
  const [valid, invalid] = [markerExpression("var", "V_1"), markerExpression("var", "1")];
  const spec = [{ a: `${valid} ${invalid} @krt-var:PLAIN@` }, `${valid} ${markerExpression("hash", `"b's"`)}`];
  expect(markersIn(spec)).toEqual(["var:V_1", `hash:"b's"`]);
});

test("hashFiles is alone in its expression also with blanks around it", () => {
  expect(translateText("${{   hashFiles('a')   }}", names)).toBe(
    "${{ format('@krt-{0}{0}-{1}@', run.uid, 'hash:a') }}",
  );
});
