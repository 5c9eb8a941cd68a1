import { afterEach, beforeEach, expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { previewRetry } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
  const templates = {
    inner: { work: job(["one"]) },
    top: { bad: job(["one"]), call: { needs: "bad", uses: "inner" } },
  };
  for (const [name, jobs] of Object.entries(templates)) {
    await fixture.plane.create(workflows, { metadata: { name, namespace }, spec: { jobs } });
  }

  await fixture.plane.create(workflowRuns, {
    metadata: { name: "ci", namespace },
    spec: { workflowRef: { name: "top" } },
  });
  await fixture.plane.settle();
  await fixture.finish("ci", "bad", "one", "Failed");
});
afterEach(() => fixture.stop());

async function edit(name: string, change: Partial<WorkflowSpec>): Promise<void> {
  const api = fixture.plane.client.of(workflows);
  const stored = await api.get({ name, namespace });
  await api.update({ ...stored, spec: { ...stored.spec, ...change } });
}

test.each<[string, () => Promise<unknown>, string | undefined]>([
  ["an edit", () => edit("top", { env: { FIXED: "yes" } }), "Workflow top"],
  ["an edit of a called Workflow", () => edit("inner", { env: { FIXED: "yes" } }), "Workflow inner"],
  ["a paused schedule", () => edit("top", { on: { schedule: [{ cron: "0 0 * * *", suspend: true }] } }), undefined],
  ["a deletion", () => fixture.plane.client.of(workflows).delete({ name: "top", namespace }), undefined],
])(
  "after %s, a Retry and its preview name only the definitions that would run differently",
  async (_, change, named) => {
    await change();
    const target = await readRetryTarget("ci", {}, { client: fixture.plane.client, namespace });
    for (const { message = "" } of [previewRetry(target, {}, 0), await fixture.requestAction("ci", "Retry")]) {
      expect(message).toContain("will run again");
      expect(/; ([^;]+) has changed, but/.exec(message)?.[1]).toBe(named);
    }
  },
);
