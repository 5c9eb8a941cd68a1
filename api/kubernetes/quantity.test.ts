import { expect, test } from "vitest";
import type { Runtime, RuntimeSpec } from "../kinds/runtime.ts";
import { capacityOf } from "../runtimes/spec.ts";
import { checkJobAmount } from "../validation/amounts.ts";
import { runtimeCapacity, runtimeDefaultRequests } from "../validation/runtime.ts";
import { amountOf, formatAmount } from "./quantity.ts";

const amount = (name: string, quantity: string | number) => amountOf(name, quantity) ?? expect.fail("invalid quantity");
const container = { name: "runtime", resources: { limits: { memory: "4Gi" } } };
const template = { spec: { containers: [container] } };

test.each([
  ["memory", "2.3Gi", "2.3Gi"],
  ["memory", "1536Mi", "1.5Gi"],
  ["memory", "4097Mi", "4097Mi"],
  ["memory", "1e9", "1G"],
  ["memory", "7", "7"],
  ["cpu", "100m", "0.1"],
  ["gpu", "2k", "2000"],
])("%s %s is printed as %s", (name, quantity, text) => {
  expect(formatAmount(name, amount(name, quantity))).toBe(text);
});

test("fractions of a CPU add up, and keep their value in a Pod's annotation", () => {
  const tenth = amount("cpu", "100m");
  expect(tenth + tenth + tenth).toBeLessThanOrEqual(amount("cpu", "300m"));
  expect(tenth + tenth + tenth).toBeGreaterThan(amount("cpu", "299m"));
  expect(amount("cpu", tenth)).toBe(tenth);
});

test("the memory capacity is the container's limit, unless the Runtime sets it", () => {
  expect(capacityOf({ template })).toEqual({ runs: 2, memory: 2 ** 32 });
  expect(capacityOf({ template, capacity: { resources: { memory: "1Gi" } } })?.memory).toBe(2 ** 30);
});

test.each([
  ["memory", "512"],
  ["memory", "512m"],
  ["memory", "2GB"],
  ["memory", "-1Gi"],
  ["cpu", ""],
  ["gpu", "0.5"],
  ["runs", "0"],
])("a job cannot request %s %j", (name, quantity) => {
  expect(checkJobAmount("field", name, quantity)).toHaveLength(1);
});

test.each<[Partial<RuntimeSpec>, string]>([
  [{ defaultJobRequests: { memory: "5Gi" } }, "spec.defaultJobRequests"],
  [{ defaultJobRequests: { memory: "much" } }, "spec.defaultJobRequests.memory"],
  [{ isolatedPods: { maxResources: { gpu: 1 } } }, "spec.isolatedPods.maxResources.gpu"],
])("a Runtime with %j is rejected", (spec, path) => {
  const runtime = { metadata: { name: "bash" }, spec: { template, ...spec } } as Runtime;
  expect([...runtimeCapacity(runtime), ...runtimeDefaultRequests(runtime)]).toMatchObject([{ path }]);
});
