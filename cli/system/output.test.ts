import { expect, test } from "vitest";
import { wantsColor } from "./output.ts";

const cases: Record<string, { isTerminal: boolean; env: Record<string, string>; want: boolean }> = {
  "a terminal has colors": { isTerminal: true, env: {}, want: true },
  "a file has no colors": { isTerminal: false, env: {}, want: false },
  "NO_COLOR disables colors": { isTerminal: true, env: { NO_COLOR: "1" }, want: false },
  "NO_COLOR applies with any value": { isTerminal: true, env: { NO_COLOR: "0" }, want: false },
  "an empty NO_COLOR is ignored": { isTerminal: true, env: { NO_COLOR: "" }, want: true },
  "FORCE_COLOR enables colors": { isTerminal: false, env: { FORCE_COLOR: "1" }, want: true },
  "FORCE_COLOR can disable colors": { isTerminal: true, env: { FORCE_COLOR: "0" }, want: false },
  "NO_COLOR takes precedence": { isTerminal: false, env: { NO_COLOR: "1", FORCE_COLOR: "1" }, want: false },
};

test.each(Object.entries(cases))("%s", (_, { isTerminal, env, want }) => {
  expect(wantsColor(isTerminal, env)).toBe(want);
});
