import { expect, test } from "vitest";
import { readerTemplate } from "./reader.ts";

test("the reader keeps the pool's placement, but not its RuntimeClass", () => {
  const nodeSelector = { zone: "a" };
  const pool = { containers: [], nodeSelector, runtimeClassName: "gvisor", overhead: { cpu: "100m" } };
  const { spec } = readerTemplate({ spec: pool });
  expect(spec).toMatchObject({ nodeSelector });
  expect(spec).not.toHaveProperty("runtimeClassName");
  expect(spec).not.toHaveProperty("overhead");
});
