import { expect, test } from "vitest";
import { stateDirectory } from "./state-directory.ts";

const cases: Record<string, [named: string | undefined, variables: Record<string, string>, want: string]> = {
  "the state directory of the home": [undefined, { HOME: "/home/ann" }, "/home/ann/.local/state/krt"],
  "the directory in XDG_STATE_HOME": [undefined, { HOME: "/home/ann", XDG_STATE_HOME: "/state" }, "/state/krt"],
  "not a relative one": [undefined, { HOME: "/home/ann", XDG_STATE_HOME: "state" }, "/home/ann/.local/state/krt"],
  "a home with a long path": [undefined, { HOME: `/${"a".repeat(99)}` }, `/${"a".repeat(99)}/.local/state/krt`],
  "the one that is named": ["/tmp/x/", { HOME: "/home/ann" }, "/tmp/x"],
};

test.each(Object.entries(cases))("%s", (_, [named, variables, want]) => {
  expect(stateDirectory(named, variables)).toBe(want);
});
