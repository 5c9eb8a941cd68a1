import { expect, test } from "vitest";
import { isLocalName } from "./local-names.ts";

test.each(["", ".", "..", "../x", "a\0"])("%j is never a file name", (name) => {
  expect([isLocalName(name, "linux"), isLocalName(name, "win32")]).toEqual([false, false]);
});

test.each(["..\\..\\x", "C:x", "log 12:00", "a\tb", "why?", "NUL", "con.txt", "dot.", "space "])(
  "%j is a file name everywhere except on Windows",
  (name) => {
    expect([isLocalName(name, "linux"), isLocalName(name, "win32")]).toEqual([true, false]);
  },
);

test.each([".env", "console.log", "größe 🙂.txt", "~"])("%j is a file name on Windows", (name) => {
  expect(isLocalName(name, "win32")).toBe(true);
});
