import { expect, test } from "vitest";
import { markMatches } from "./log-search.ts";

test("matches ignore case, can touch each other and span colors, and treat symbols as text", () => {
  const pieces = markMatches("axb A.ba.\u001b[31mB!", "a.b");
  expect(pieces.map(({ text, classes, match }) => [text, classes, match])).toEqual([
    ["axb ", "", undefined],
    ["A.b", "", 0],
    ["a.", "", 1],
    ["B", "ansi-red", 1],
    ["!", "ansi-red", undefined],
  ]);
});
