import { expect, test } from "vitest";
import type { FunctionSpec } from "#api/kinds/function.ts";
import { type Scaling, scaled } from "./scaling.ts";

type Settings = Omit<FunctionSpec, "template">;
const template = { spec: { runtime: "python" } };
const range = (minReplicas: number, maxReplicas: number, more = {}): Settings => ({
  replicas: 1,
  autoscaling: { minReplicas, maxReplicas, ...more },
});

test.each<[string, Settings, Scaling, Settings]>([
  ["no setting changes nothing", range(0, 3), {}, range(0, 3)],
  ["a fixed number turns autoscaling off", range(0, 3), { replicas: 2 }, { replicas: 2 }],
  ["a minimum keeps the fixed number as the maximum", { replicas: 3 }, { minReplicas: 0 }, range(0, 3)],
  ["a stopped function can scale to one replica", { replicas: 0 }, { minReplicas: 0 }, range(0, 1)],
  ["a maximum keeps the fixed number as the minimum", { replicas: 2 }, { maxReplicas: 5 }, range(2, 5)],
  ["a high minimum raises the maximum", range(1, 2), { minReplicas: 4 }, range(4, 4)],
  ["a low maximum lowers the minimum", range(3, 5), { maxReplicas: 2 }, range(2, 2)],
  ["the thresholds are kept", range(1, 2, { targetCalls: 9 }), { maxReplicas: 4 }, range(1, 4, { targetCalls: 9 })],
])("%s", (_, before, scaling, after) => {
  expect(scaled({ ...before, template }, scaling)).toEqual({ ...after, template });
});

test("a fixed number cannot be combined with a range", () => {
  expect(() => scaled({ template }, { replicas: 2, maxReplicas: 3 })).toThrow("cannot be combined");
});
