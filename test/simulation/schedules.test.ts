import { expect, test } from "vitest";
import { faultKinds } from "./faults.ts";
import { simulate } from "./simulate.ts";

test.each([7, 9, 10])("without faults, the edited schedule of seed %i starts every run on time", async (seed) => {
  const { violations, eventCounts } = await simulate({
    seed,
    maxOperations: 0,
    seconds: 300,
    without: new Set(faultKinds),
  });
  expect(violations).toEqual([]);
  expect(eventCounts.get("WorkflowRun Running")).toBeGreaterThan(1);
});
