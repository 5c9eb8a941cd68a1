import { expect, test } from "vitest";
import { amountsOf, type Quantities } from "../kubernetes/quantity.ts";
import { capacityOfSize, largestOf, requestsOfSize, seesEnoughDemand, sizeFor, templateSize } from "./sizes.ts";
import { capacityOf, isolatedCapacityOf, sizingOf } from "./spec.ts";

const GiB = 2 ** 30;
const specOf = (resources: object, maxResources?: Quantities) => ({
  template: { spec: { containers: [{ name: "runtime", resources }] } },
  autoscaling: { maxReplicas: 4, ...(maxResources && { maxResources }) },
});
const resources = { requests: { cpu: "500m", memory: "1Gi" }, limits: { memory: "4Gi" } };
const sized = specOf(resources, { cpu: 8, memory: "32Gi", "nvidia.com/gpu": 1 });

test("a Pod offers what it requests of each resource that has a ceiling", () => {
  expect(capacityOf(sized)).toEqual({ runs: 2, cpu: 0.5, memory: GiB, "nvidia.com/gpu": 0 });
  expect(capacityOf(specOf(resources, { cpu: 8 }))).toEqual({ runs: 2, cpu: 0.5, memory: 4 * GiB });
  expect(capacityOf(specOf({ limits: { cpu: 2 } }, { cpu: 8 }))).toEqual({ runs: 2, cpu: 2 });
  expect(capacityOf({ ...sized, capacity: { resources: { cpu: 4 } } })).toMatchObject({ cpu: 4 });
});

test("isolated Pods, and pools without a ceiling, offer the memory limit", () => {
  expect(isolatedCapacityOf(sized)).toEqual({ runs: 2, memory: 4 * GiB });
  expect(largestOf(sizingOf(specOf(resources)))).toEqual({ runs: 2, memory: 4 * GiB });
});

test("a ceiling below the template does not shrink its Pods", () => {
  expect(largestOf(sizingOf(specOf(resources, { cpu: 2, memory: "512Mi" })))).toEqual({ runs: 2, cpu: 2, memory: GiB });
});

test.each<[Quantities, string]>([
  [{ runs: 1, cpu: "500m", memory: "1Gi" }, templateSize],
  [{ runs: 3, licenses: 1 }, templateSize],
  [{ cpu: "1100m", memory: "256Mi" }, '{"cpu":"1.1"}'],
  [{ memory: "2560Mi", cpu: 1 }, '{"cpu":"1","memory":"2.5Gi"}'],
  [{ memory: "2.3Gi", "nvidia.com/gpu": 1 }, '{"memory":"2.3Gi","nvidia.com/gpu":"1"}'],
])("the requests %j have the size %s", (requests, size) => {
  expect(sizeFor(amountsOf(requests) ?? {}, sizingOf(sized))).toBe(size);
});

test.each(["501m", "1100m", "7.999"])("a Pod for %s CPUs offers exactly that amount", (cpu) => {
  const requests = amountsOf({ cpu }) ?? {};
  expect(capacityOfSize(sizeFor(requests, sizingOf(sized)), sizingOf(sized)).cpu).toBe(requests.cpu);
});

test.each(["", "[1]", '{"cpu":"many"}'])("the edited size %j requests nothing", (size) => {
  expect(requestsOfSize(size)).toEqual({});
});

test("a pool sees enough demand when the waiting work would fill all of its Pods", () => {
  const sees = (spec: typeof sized, waitingForPods: number) =>
    seesEnoughDemand({ metadata: { name: "bash", uid: "1" }, spec, status: { waitingForPods } });
  expect([sees(sized, 7), sees(sized, 8), sees(specOf(resources), 8)]).toEqual([false, true, false]);
});
