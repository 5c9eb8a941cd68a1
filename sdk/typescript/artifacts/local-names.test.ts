import { expect, test } from "vitest";
import { foldedName, isLocalName } from "./local-names.ts";

test.each(["", ".", "..", "../x", "a\0"])("%j is never a file name", (name) => {
  expect([isLocalName(name, "linux"), isLocalName(name, "win32")]).toEqual([false, false]);
});

test.each([
  "..\\..\\x",
  "C:x",
  "log 12:00",
  "a\tb",
  "why?",
  "NUL",
  "con.txt",
  "dot.",
  "space ",
  "CONIN$",
  "GIT~1",
  "report~1.txt",
])("%j is a file name everywhere except on Windows", (name) => {
  expect([isLocalName(name, "linux"), isLocalName(name, "win32")]).toEqual([true, false]);
});

test.each([".env", "console.log", "größe 🙂.txt", "~", "a~b", "long-name~1.txt", "a~1.html"])(
  "%j is a file name on Windows",
  (name) => {
    expect(isLocalName(name, "win32")).toBe(true);
  },
);

test.each([
  ["README", "readme"],
  ["caf\u00e9", "CAFE\u0301"],
  ["Maß", "mass"],
  ["ας", "ασ"],
  ["ſ", "s"],
])("%j and %j can be the same file", (first, second) => {
  expect(foldedName(first)).toBe(foldedName(second));
  expect(foldedName(first)).not.toBe(foldedName(`${second}x`));
});
