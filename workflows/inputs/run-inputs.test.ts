import { expect, test } from "vitest";
import type { InputPlan } from "./inputs.ts";
import { overrideInputs } from "./run-inputs.ts";

test("a Retry cannot set a number that its input would round", () => {
  const inputs = new Map<string, InputPlan>([["id", { type: "number", required: false }]]);
  const run = { metadata: { name: "load", uid: "1" }, spec: { workflowRef: { name: "load" } } };

  expect(overrideInputs(inputs, run, { id: "12" }, "inputs")).toMatchObject({ ok: true, values: { id: 12 } });
  expect(overrideInputs(inputs, run, { id: "1234567890123456789" }, "inputs")).toMatchObject({
    ok: false,
    errors: [{ path: "inputs.id" }],
  });
});
