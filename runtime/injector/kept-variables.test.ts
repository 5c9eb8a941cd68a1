import { expect, test } from "vitest";
import { containerEnvironment, keptPrefix } from "#runtime/injector/kept-variables.ts";

test("restores the variables that the launcher renamed, and leaves all others unchanged", () => {
  expect(
    containerEnvironment({
      [`${keptPrefix}LD_PRELOAD`]: "/usr/lib/libjemalloc.so",
      [`${keptPrefix}NODE_OPTIONS`]: "",
      "spring.profiles.active": "test",
      PATH: "/bin",
    }),
  ).toEqual({
    LD_PRELOAD: "/usr/lib/libjemalloc.so",
    NODE_OPTIONS: "",
    "spring.profiles.active": "test",
    PATH: "/bin",
  });
});
