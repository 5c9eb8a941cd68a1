import { expect, test } from "vitest";
import { idealSeconds } from "./workloads.ts";

test.each([
  { jobs: [[1, 2], [2]], ideal: 3 },
  { jobs: [[4], [1], [1], [1]], ideal: 4 },
  { jobs: [[1], [1], [1], [4]], ideal: 5 },
])("the ideal for the jobs $jobs on two slots is $ideal", ({ jobs, ideal }) => {
  expect(idealSeconds(jobs, 2)).toBe(ideal);
});
