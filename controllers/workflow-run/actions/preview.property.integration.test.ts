/** Checks that `krt` and the console predict the result that the controller then gives a Retry or a Skip. */
import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { type ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { forAllWithFixture } from "#test/support/fixture-property.ts";
import { oneOf } from "#test/support/for-all.ts";
import { previewRetry, previewSkip } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";

const named = (name: string) => ({ name, namespace });

/** Starts the run `ci`, in which the second step of a job fails, `depth` calls below the top. */
async function failAtDepth(fixture: ActionFixture, depth: number): Promise<void> {
  const { plane } = await fixture.start();
  let a: JobSpec = job(["first", "second"]);
  for (let level = depth; level >= 0; level--) {
    await plane.create(workflows, { metadata: named(`level-${level}`), spec: { jobs: { a } } });
    a = { uses: `level-${level}` };
  }

  await plane.create(workflowRuns, { metadata: named("ci"), spec: { workflowRef: { name: "level-0" } } });
  await plane.elapse(1000);

  let name = "ci";
  for (let level = 0; level < depth; level++) name = (await fixture.status(name)).jobs?.a?.workflowRunName ?? "";
  await fixture.finish(name, "a", "first");
  await fixture.finish(name, "a", "second", "Failed");
  await plane.elapse(1000);
}

const edits = {
  none: {},
  schedule: { on: { schedule: [{ cron: "0 0 * * *" }] } },
  jobs: { jobs: { added: job(["one"]) } },
};

const requests = fc.record({
  depth: oneOf(0, 1, 3),
  request: oneOf("Retry", "Retry from the failed step", "Retry from the failed step", "Skip", "Skip of an unknown job"),
  edit: oneOf("none", "schedule", "jobs", "jobs", "deletion"),
});

test("a preview has the outcome of the action, and both report a Workflow whose jobs have changed", () =>
  forAllWithFixture(requests, 12, async ({ depth, request, edit }, fixture) => {
    const { client, clock } = fixture.plane;
    await failAtDepth(fixture, depth);
    const edited = named(`level-${depth}`);
    await (edit === "deletion"
      ? client.of(workflows).delete(edited)
      : client.of(workflows).patch(edited, { spec: edits[edit] }));
    const retry = { fromFailedStep: request.endsWith("step") };
    const skip = { nodeFieldSelector: request === "Skip" ? "job=a" : "job=b" };
    const isSkip = request.startsWith("Skip");

    const target = await readRetryTarget("ci", retry, { client, namespace });
    const preview = isSkip ? previewSkip(target, skip, clock.now()) : previewRetry(target, retry, clock.now());
    const result = await fixture.requestAction("ci", isSkip ? "Skip" : "Retry", isSkip ? { skip } : { retry });

    expect([target.calledRuns?.length, target.jobWorkspaces?.length]).toEqual([depth, Number(retry.fromFailedStep)]);
    expect([preview.outcome, preview.reason]).toEqual([
      result.phase,
      result.phase === "Failed" ? result.reason : undefined,
    ]);
    expect(preview.outcome).toBe(request.includes("unknown") ? "Failed" : "Succeeded");
    for (const { message = "" } of preview.outcome === "Succeeded" ? [preview, result] : [])
      expect(message.includes(`Workflow ${edited.name}`), message).toBe(edit === "jobs");
  }));
