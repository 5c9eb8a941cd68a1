import { afterEach, beforeEach, expect, test } from "vitest";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { createInformer } from "#kube/informer.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ActionFixture, job } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

/** Collects every phase that is stored for a run. */
function historyOf(name: string): string[] {
  const history: string[] = [];
  const { client, clock } = fixture.plane;
  const informer = createInformer(client, workflowRuns, { clock, random: seededRandom(3), logger: silentLogger });
  const summarize = ({ phase, attempt }: WorkflowRunStatus) => `${phase} ${attempt}`;
  informer.onChange((_, next) => {
    if (next?.metadata.name !== name || next.status === undefined) return;
    if (summarize(next.status) !== history.at(-1)) history.push(summarize(next.status));
  });
  informer.start(AbortSignal.timeout(60_000));
  return history;
}

test("a Retry queued after the action that ends the run is applied only after the end is stored", async () => {
  await fixture.run("ci", { a: job(["one"]) }, { suspend: true });
  const history = historyOf("ci");
  await fixture.create("ci", "Terminate", {}, { name: "a" });
  await fixture.create("ci", "Retry", {}, { name: "b" });
  await fixture.create("ci", "Suspend", {}, { name: "c" });
  await fixture.plane.settle();
  expect(history).toEqual(["Suspended 1", "Failed 1", "Running 2", "Suspended 2"]);
  for (const name of ["a", "b", "c"]) expect((await fixture.action(name)).status?.phase, name).toBe("Succeeded");
  expect(fixture.recordedEvents.filter(({ kind }) => kind === "WorkflowRun").map(({ reason }) => reason)).toContain(
    "Terminated",
  );
  expect(await fixture.status("ci")).not.toHaveProperty("shutdown");
});
