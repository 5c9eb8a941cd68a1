import { expect, test } from "vitest";
import { matrixOrderWarnings } from "./matrix-order.ts";

const matrix = { stage: ["test", "live"], region: "${{ fromJSON(inputs.regions) }}" };
const strategy = { matrix };
const messagesOf = (spec: unknown) => matrixOrderWarnings(spec).map(({ path, message }) => `${path}: ${message}`);

test.each([
  ["max-parallel", { jobs: { a: { strategy: { matrix, "max-parallel": 1 } } } }],
  ["concurrency", { jobs: { a: { strategy, concurrency: "deploy" } } }],
  ["parallelism", { parallelism: 1, jobs: { a: { strategy } } }],
  ["strategy.job-index", { jobs: { a: { strategy, env: { N: "${{ strategy.job-index }}" } } } }],
  ["needs.a.instances", { jobs: { a: { strategy }, b: { env: { ALL: "${{ toJSON(needs.a.instances) }}" } } } }],
])("reports an order that differs from the file's and affects %s", (affected, spec) => {
  expect(messagesOf(spec)).toEqual([
    expect.stringMatching(`^spec.jobs.a.strategy.matrix: .*region, then stage.* affects ${affected}$`),
  ]);
});

test.each([
  ["nothing depends on the order", { strategy }],
  ["the keys are sorted", { strategy: { matrix: { a: [1, 2], z: [1, 2], exclude: [] }, "max-parallel": 1 } }],
  ["a key has one value", { strategy: { matrix: { z: [1], a: [1, 2] }, "max-parallel": 1 } }],
  ["the job is invalid", null],
])("reports nothing if %s", (_, a) => {
  expect(messagesOf({ jobs: { a } })).toEqual([]);
});
