import { expect, test } from "vitest";
import { evaluateIf, evaluateJson, evaluateString } from "./expression.ts";

const contexts = { github: { event: { labels: [{ name: "a" }, { name: "b" }] } }, vars: { LIST: "[1, 2]" } };

test.each([
  ["[${{ github.none.deeper }}${{ matrix.os }}]", "[]"],
  ["${{ join(GitHub.Event.labels.*.name, '+') }}", "a+b"],
  ["${{ toJSON(matrix) }}", "null"],
  ["${{ '}}' }} ${{ '${{ vars.LIST }}' }}", "}} ${{ vars.LIST }}"],
  ["${{ case(false, fromJSON('broken'), 'other') }}", "other"],
])("%s evaluates to %s", (text, expected) => expect(evaluateString(text, { contexts })).toBe(expected));

test("an expression in a list or a map can contribute several members", () => {
  const value = { list: [0, "${{ fromJSON(vars.LIST) }}", [3]], "${{ insert }}": "${{ github.event.labels[0] }}" };
  expect(evaluateJson(value, { contexts })).toEqual({ list: [0, 1, 2, [3]], name: "a" });
});

test.each([
  [undefined, true, false],
  ["vars.LIST", true, false],
  ["${{ !cancelled() && vars.LIST }}", true, true],
  ["failure()", false, true],
  [false, false, false],
  ["${{ false }} && 'it''s {so}'", true, false],
])("if: %j is %s after a success, and %s after a failure", (condition, ...expected) => {
  const progress = { success: false, failure: true, cancelled: false };
  expect([evaluateIf(condition, { contexts }), evaluateIf(condition, { contexts, progress })]).toEqual(expected);
});

test("an error quotes the expression", () => {
  expect(() => evaluateString("a ${{ fromJSON('{') }}", { contexts })).toThrow(
    "${{ fromJSON('{') }}: fromJSON cannot parse",
  );
});
