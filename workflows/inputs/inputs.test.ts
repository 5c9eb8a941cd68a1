import fc from "fast-check";
import { expect, test } from "vitest";
import { convertInput, type InputPlan, inputValues } from "./inputs.ts";

const plan = (type: InputPlan["type"], more: Partial<InputPlan> = {}): InputPlan => ({
  type,
  required: false,
  ...more,
});

test("an omitted input has its default, or the empty value of its type", () => {
  const inputs = new Map([
    ["s", plan("string")],
    ["n", plan("number")],
    ["b", plan("boolean")],
    ["c", plan("choice", { options: ["low", "high"] })],
    ["d", plan("number", { default: 7 })],
    ["r", plan("string", { required: true, default: "x" })],
  ]);
  expect(inputValues(inputs, {}, "it", "inputs")).toEqual({
    ok: true,
    values: { s: "", n: 0, b: false, c: "low", d: 7, r: "x" },
  });
  expect(inputValues(inputs, { s: 1.5, n: "2", b: "true", c: "high" }, "it", "inputs")).toMatchObject({
    values: { s: "1.5", n: 2, b: true, c: "high" },
  });
});

test.each([
  ["yes", true],
  ["On", true],
  ["NO", false],
  ["off", false],
])("%s is a boolean in YAML 1.1, which kubectl reads", (value, want) => {
  expect(convertInput(value, plan("boolean"))).toEqual({ ok: true, value: want });
});

test("an invalid value is shown, and truncated if it is long", () => {
  for (const value of ["x".repeat(5000), Array(5000).fill(1)]) {
    const converted = convertInput(value, plan("number"));
    expect(converted).toMatchObject({ ok: false, message: expect.stringMatching(/^.{80,200}$/) });
  }
});

test("an input named like an inherited object member is still required", () => {
  const inputs = new Map([["constructor", plan("string", { required: true })]]);
  expect(inputValues(inputs, {}, "it", "inputs")).toMatchObject({
    ok: false,
    errors: [{ path: "inputs.constructor" }],
  });
});

const rejected: Record<string, { value: unknown; input: InputPlan }> = {
  "an empty number": { value: " ", input: plan("number") },
  "a number without end": { value: "Infinity", input: plan("number") },
  "a boolean as a number": { value: true, input: plan("number") },
  "neither true nor false": { value: "maybe", input: plan("boolean") },
  "an option in another case": { value: "Low", input: plan("choice", { options: ["low"] }) },
  "a list": { value: ["a"], input: plan("string") },
  nothing: { value: null, input: plan("string") },
  "a string that no variable can hold": { value: "x".repeat(32_769), input: plan("string") },
};

test.each(Object.entries(rejected))("rejected: %s", (_, { value, input }) => {
  expect(convertInput(value, input)).toMatchObject({
    ok: false,
    message: expect.stringMatching(/./),
    advice: expect.stringMatching(/\.$/),
  });
});

test("converting a value again leaves it unchanged, as when a WorkflowRun passes it to a job", () => {
  const types = fc
    .constantFrom("string", "number", "boolean", "choice")
    .map((type) => plan(type, { options: ["a", "1", "true"] }));
  fc.assert(
    fc.property(types, fc.jsonValue({ maxDepth: 1 }), (input, value) => {
      const once = convertInput(value, input);
      if (once.ok) expect(convertInput(String(once.value), input)).toEqual(once);
    }),
  );
});
