import { expect, test } from "vitest";
import { showBytes } from "./artifact-limits.ts";

test("a limit is shown in the largest unit that represents it exactly", () => {
  expect([0, 2 ** 20, 2 ** 30, 1.5 * 2 ** 30, 2 ** 30 + 1].map(showBytes)).toEqual([
    "0 bytes",
    "1 MiB",
    "1 GiB",
    "1536 MiB",
    "1073741825 bytes",
  ]);
});
