import { expect, test } from "vitest";
import { sourcesOf } from "#test/support/sources.ts";

/** These modules read the references in WorkflowRuns, because they sweep the store or serve referenced artifacts. */
const referenceReaders = ["artifact-route", "artifact-sweep", "expiry-sweep", "recorded-artifact"]
  .map((name) => `runtime/agent/artifacts/${name}.ts`)
  .concat("runtime/agent/dependencies/store/sweep.ts");

test("the agent is unaware of workflows, jobs and steps, except where store code reads artifact references", async () => {
  const sources = await sourcesOf("runtime", "add-ons/*/agent");
  expect(sources.size).toBeGreaterThan(60);
  const violations = [...sources].filter(([, text]) => /workflow|\.jobs\b|labels\.(job|step)\b/i.test(text));
  expect(violations.map(([file]) => file)).toEqual(referenceReaders);
});
