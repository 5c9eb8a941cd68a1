import { expect, test } from "vitest";
import { parseTargets } from "./targets.ts";

test("kubectl's list of kinds is not taken for the name of a Run", () => {
  expect(() => parseTargets({ kind: undefined, names: ["batch,fn"] })).toThrow('"batch,fn" lists several kinds');
});
