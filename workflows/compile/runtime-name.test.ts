import { expect, test } from "vitest";
import { templateOf } from "../testing/templates.ts";
import { runtimeName } from "./runtime-name.ts";

const named = (v: string) => runtimeName(templateOf("@"), { steps: { a: { outputs: { v } } } });

test("a Runtime name may be computed, and must be valid", () => {
  expect(named("python-3")).toEqual({ ok: true, value: "python-3" });
  expect(named("No Name")).toEqual({ ok: false, message: '"No Name" is not a valid Runtime name' });
  expect(named("a".repeat(63))).toMatchObject({ ok: true });
  // Only the start of a long string is shown.
  expect(named("a".repeat(5000))).toEqual({ ok: false, message: expect.stringMatching(/^"a{80}" is not a valid/) });
});
