import { expect, test } from "vitest";
import { runtimeName } from "./runtime-name.ts";
import { templateOf } from "./testing/templates.ts";

const named = (v: string) => runtimeName(templateOf("@"), { steps: { a: { outputs: { v } } } });

test("the name of a Runtime may be computed, and has to be one", () => {
  expect(named("python-3")).toEqual({ ok: true, value: "python-3" });
  expect(named("No Name")).toEqual({ ok: false, message: '"No Name" is not a valid Runtime name' });
  expect(named("a".repeat(63))).toMatchObject({ ok: true });
  // Of a long text the beginning is enough.
  expect(named("a".repeat(5000))).toEqual({ ok: false, message: expect.stringMatching(/^"a{80}" is not a valid/) });
});
