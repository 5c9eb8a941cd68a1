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

test("the reader of a GPU Runtime tolerates the taint of its nodes, and takes no device", () => {
  const containers = [{ name: "runtime", resources: { limits: { memory: "1Gi", "nvidia.com/gpu": "1" } } }];
  const tolerations = [{ key: "spot", operator: "Exists" }];
  const resourceClaims = [{ name: "gpu", resourceClaimTemplateName: "gpu" }];
  const { spec } = readerTemplate({ spec: { containers, tolerations, resourceClaims } });
  expect(spec.tolerations).toEqual([
    ...tolerations,
    { key: "nvidia.com/gpu", operator: "Exists", effect: "NoSchedule" },
  ]);
  expect(spec).not.toHaveProperty("resourceClaims");
});
