import { afterEach, beforeEach, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { previewRetry } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

const calledBy = async (run: string) => (await fixture.status(run)).jobs?.call?.workflowRunName ?? "";
const inner = async () => calledBy(await calledBy("ci"));
const phaseOfGood = async () => (await fixture.status(await inner())).jobs?.good?.phase;

/** Two levels below the run `ci`, the job `good` has succeeded and the job `bad` has failed. */
async function failedRun(more: Partial<JobSpec> = {}): Promise<void> {
  const templates = {
    inner: { good: job(["one"]), bad: job(["one"], { needs: "good" }) },
    middle: { call: { uses: "inner" } },
    top: { call: { uses: "middle", with: { used: "${{ inputs.used }}" }, ...more } },
  };
  for (const [name, jobs] of Object.entries(templates))
    await fixture.plane.create(workflows, {
      metadata: { name, namespace },
      spec: { inputs: { used: {}, other: {} }, jobs },
    });
  await fixture.plane.create(workflowRuns, {
    metadata: { name: "ci", namespace },
    spec: { workflowRef: { name: "top" } },
  });
  await fixture.plane.settle();
  await fixture.finish(await inner(), "good", "one");
  await fixture.finish(await inner(), "bad", "one", "Failed");
}

test.each([
  ["keeps a nested job", {}, "call/call/bad", "Succeeded"],
  ["with an unrelated input keeps a nested job", { inputs: { other: "2" } }, "call/call/bad", "Succeeded"],
  ["with a passed input repeats a nested job", { inputs: { used: "2" } }, "call", "Running"],
  [
    "with restartSuccessful repeats a nested job",
    { nodeFieldSelector: "job=call", restartSuccessful: true },
    "call",
    "Running",
  ],
])("a Retry %s, as its preview reports", async (_, retry, listed, phase) => {
  await failedRun();
  const target = await readRetryTarget("ci", retry, { client: fixture.plane.client, namespace });
  expect(previewRetry(target, retry, 0).message).toContain(`(${listed})`);
  expect((await fixture.requestAction("ci", "Retry", { retry })).message).toContain(`(${listed})`);
  expect(await phaseOfGood()).toBe(phase);
});

test("a call that is stopped before its turn can still continue later", async () => {
  await failedRun({ concurrency: "host" });
  await fixture.run("other", { b: job(["hold"], { concurrency: "host" }) });
  await fixture.requestAction("ci", "Retry");
  await fixture.requestAction("ci", "Stop");
  await fixture.finish("other", "b", "hold");
  await fixture.requestAction("ci", "Retry");
  await fixture.finish(await inner(), "bad", "one");
  expect(await fixture.status("ci")).toMatchObject({ phase: "Succeeded", attempt: 3 });
});

test("a call whose child run was deleted starts again", async () => {
  await failedRun();
  await fixture.plane.client.of(workflowRuns).delete({ name: await inner(), namespace });
  await fixture.requestAction("ci", "Retry");
  expect(await phaseOfGood()).toBe("Running");
});
