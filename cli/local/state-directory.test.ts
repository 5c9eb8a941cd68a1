import { expect, test } from "vitest";
import { stateDirectory } from "./state-directory.ts";

const cases: Record<string, [named: string | undefined, variables: Record<string, string>, want: string]> = {
  "the default under the home directory": [undefined, { HOME: "/home/ann" }, "/home/ann/.local/state/krt"],
  "the directory in XDG_STATE_HOME": [undefined, { HOME: "/home/ann", XDG_STATE_HOME: "/state" }, "/state/krt"],
  "a relative XDG_STATE_HOME is ignored": [
    undefined,
    { HOME: "/home/ann", XDG_STATE_HOME: "state" },
    "/home/ann/.local/state/krt",
  ],
  "a home with a long path": [undefined, { HOME: `/${"a".repeat(99)}` }, `/${"a".repeat(99)}/.local/state/krt`],
  "an explicit directory": ["/tmp/x/", { HOME: "/home/ann" }, "/tmp/x"],
};

test.each(Object.entries(cases))("%s", (_, [named, variables, want]) => {
  expect(stateDirectory(named, variables)).toBe(want);
});
