import { expect, test } from "vitest";
import { staleProtoFiles } from "./generate-proto.ts";

test("the generated tables and types match runtime.proto", async () => {
  expect(await staleProtoFiles()).toEqual([]);
});
