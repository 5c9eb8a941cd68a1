import { expect, test } from "vitest";
import { compileInputs } from "../inputs/inputs.ts";
import { quotesAdvice } from "./yaml-words.ts";

test.each([
  ["y", ["true"], "YAML reads the unquoted key y as true. Put quotes around the key where you declare it."],
  ["Off", ["x", "false"], "YAML reads the unquoted key Off as false. Put quotes around the key where you declare it."],
  ["y", ["false"], undefined],
  ["yes", ["ye"], undefined],
  ["other", ["true", "false"], undefined],
])("%s, where %s are declared", (name, declared, want) => {
  expect(quotesAdvice(name, declared)).toBe(want);
});

test("an input whose name was read as a boolean is rejected, even if no expression uses it", () => {
  const { errors } = compileInputs({ false: {}, ok: {} }, "spec.inputs");
  expect(errors).toMatchObject([
    {
      path: "spec.inputs.false",
      advice: "YAML reads the unquoted keys n, no, off as false. Put quotes around the key.",
    },
  ]);
});
