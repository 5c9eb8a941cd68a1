import { expect, test } from "vitest";
import { closest, editDistance, suggestion } from "./closest.ts";

const distances: Record<string, { a: string; b: string; want: number }> = {
  "equal words": { a: "steps", b: "steps", want: 0 },
  "a letter is missing": { a: "step", b: "steps", want: 1 },
  "a letter is wrong": { a: "staps", b: "steps", want: 1 },
  "two adjacent letters are swapped": { a: "rnu", b: "run", want: 1 },
  "an empty string and a word": { a: "", b: "run", want: 3 },
};

test.each(Object.entries(distances))("distance: %s", (_, { a, b, want }) => {
  expect(editDistance(a, b)).toBe(want);
  expect(editDistance(b, a)).toBe(want);
});

const candidates = ["runs-on", "needs", "if", "steps", "outputs"];

const cases: Record<string, { word: string; want: string | undefined }> = {
  "the nearest candidate is chosen": { word: "run-on", want: "runs-on" },
  "case is ignored": { word: "Needs", want: "needs" },
  "a short word may have one wrong letter": { word: "fi", want: "if" },
  "a word that is far from all candidates has no match": { word: "container", want: undefined },
  "a short word is not turned into another one": { word: "x", want: undefined },
};

test("a one-letter name gets no suggestion", () => {
  expect(closest("b", ["a"])).toBeUndefined();
  expect(closest("A", ["a"])).toBe("a");
});

test.each(Object.entries(cases))("%s", (_, { word, want }) => {
  expect(closest(word, candidates)).toBe(want);
  expect(suggestion(word, candidates)).toBe(want === undefined ? undefined : `Did you mean ${want}?`);
});
