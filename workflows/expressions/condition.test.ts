import { expect, test } from "vitest";
import { compileCondition } from "./compile.ts";
import { evaluateCondition } from "./evaluate.ts";
import { jobScopes } from "./scopes.ts";
import { compileValue, evaluateValueTemplate } from "./value.ts";

const scopes = jobScopes({
  job: "j",
  jobs: ["j", "n"],
  needs: [{ id: "n", outputs: undefined }],
  inputs: ["dry", "count"],
  steps: [{ name: "a" }],
  variables: ["V"],
  matrix: undefined,
});
const scope = scopes.step(1, []).condition;

const values = {
  inputs: { dry: false, count: 3 },
  env: { V: "x" },
  needs: { n: { result: "failure", outputs: {} } },
  steps: { a: { outcome: "failure", conclusion: "success", outputs: { yes: "true", empty: "" } } },
};

const afterSuccess = { success: true, failure: false, cancelled: false };
const afterFailure = { success: false, failure: true, cancelled: false };
const afterCancellation = { success: false, failure: false, cancelled: true };

const conditionOf = (text: string) => {
  const compiled = compileCondition(text, scope, "if");
  if (!compiled.ok) throw new Error(compiled.errors[0]?.message);
  return compiled.condition;
};

/** Whether each condition holds after success, after a failure, and while the run is being cancelled. */
const cases: Record<string, [boolean, boolean, boolean]> = {
  true: [true, false, false],
  false: [false, false, false],
  "success()": [true, false, false],
  "failure()": [false, true, false],
  "cancelled()": [false, false, true],
  "always()": [true, true, true],
  "!cancelled()": [true, true, false],
  "Always() && inputs.count > 2": [true, true, true],
  "failure() || steps.a.outcome == 'failure'": [true, true, true],
  "${{ inputs.dry }}": [false, false, false],
  " ${{ !inputs.dry }}\n": [true, false, false],
  "steps.a.outcome != steps.a.conclusion": [true, false, false],
  "steps.a.outputs.yes": [true, false, false],
  "steps.a.outputs.empty": [false, false, false],
  "steps.a.outputs.nobody": [false, false, false],
  "steps.a.outputs.nobody == 'x'": [false, false, false],
  "steps.a.outputs.nobody != 'x'": [true, false, false],
  "contains(needs.*.result, 'failure')": [true, false, false],
  "always() && contains(toJSON(needs), 'failure')": [true, true, true],
  "inputs.count == '3'": [true, false, false],
  "env.V == 'X'": [true, false, false],
};

test.each(Object.entries(cases))("%s", (text, want) => {
  const condition = conditionOf(text);
  const found = [afterSuccess, afterFailure, afterCancellation].map((progress) =>
    evaluateCondition(condition, values, progress),
  );
  expect(found).toEqual(want.map((holds) => ({ ok: true, holds })));
});

test("a condition that cannot be evaluated reports the position", () => {
  expect(evaluateCondition(conditionOf("fromJSON(env.V)"), values, afterSuccess)).toEqual({
    ok: false,
    message: expect.stringMatching(/^fromJSON\(env\.V\) at 1:1: fromJSON cannot parse its argument/),
  });
});

test("a string that is a single expression has its value, and any other string stays a string", () => {
  const contextValues = {
    list: "${{ fromJSON('[1, {\"a\": null}]') }}",
    text: "v${{ inputs.count }}",
    number: "${{ inputs.count }}",
    truth: ["${{ inputs.dry }}", true],
    as: "it is",
  };
  const { value, errors } = compileValue(contextValues, scopes.strategy, "matrix");
  expect(errors).toEqual([]);
  expect(evaluateValueTemplate(value, values)).toEqual({
    ok: true,
    value: { list: [1, { a: null }], text: "v3", number: 3, truth: [false, true], as: "it is" },
  });
  expect(compileValue({ a: ["x", { b: 1 }] }, scopes.strategy, "matrix").value).toMatchObject({ kind: "constant" });
});

test("errors in a value have the path of their string", () => {
  const { errors } = compileValue({ a: ["x", { b: "${{ nope }}" }] }, scopes.strategy, "matrix");
  expect(errors.map(({ path, message }) => [path, message])).toEqual([["matrix.a[1].b", '1:5: unknown name "nope"']]);
  const missing = compileValue(["${{ needs.n.outputs.x }}"], scopes.strategy, "matrix");
  const succeeded = { ...values, needs: { n: { result: "success", outputs: {} } } };
  expect(evaluateValueTemplate(missing.value, succeeded)).toMatchObject({
    ok: false,
    message: expect.stringMatching(/needs\.n\.outputs has no "x"/),
  });
});
