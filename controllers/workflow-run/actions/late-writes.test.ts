/** Tests that an action's result and its effect agree if the API server applies a write after its sender gave up. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { persistentWorkspaces } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

/** Longer than the client waits for a response. */
const delayMs = 45_000;

function delayNextStatusWrite(plural: string): void {
  const { faults } = fixture.plane.api;
  faults.onRequest = ({ verb, resource, subresource }) => {
    if (verb === "get" || !resource.startsWith(`${plural}.`) || subresource !== "status") return undefined;
    faults.onRequest = undefined;
    return { kind: "delay", ms: delayMs };
  };
}

async function restartControllers(): Promise<void> {
  fixture.plane.stopControllers();
  await fixture.start();
}

test.each([
  ["times out", async () => {}],
  ["outlives its controller", restartControllers],
])("a Retry whose write %s is not applied after it has failed", async (_, giveUp) => {
  await fixture.run("ci", { a: job(["one", "two"]) });
  const workspaces = fixture.plane.client.of(persistentWorkspaces);
  const [workspace = expect.unreachable()] = (await workspaces.list({ namespace })).items;
  await workspaces.update({ ...workspace, status: { phase: "Bound", boundPod: "p", boundPodUID: "u" } }, "status");
  await fixture.finish("ci", "a", "one");
  await fixture.finish("ci", "a", "two", "Failed");

  delayNextStatusWrite("workflowruns");
  const request = await fixture.requestAction("ci", "Retry", { retry: { fromFailedStep: true } }, { name: "again" });
  expect(request.phase).toBe("Pending");
  await workspaces.delete(workspace.metadata);
  await giveUp();
  await fixture.plane.elapse(2 * delayMs);

  expect((await fixture.action("again")).status).toMatchObject({ phase: "Failed", reason: "CannotContinueJob" });
  const status = await fixture.status("ci");
  expect(status).toMatchObject({ phase: "Failed", attempt: 1 });
  expect(status.appliedActions).toBeUndefined();
});

test("an action is not applied after the write of its failure has timed out", async () => {
  await fixture.run("ci", { a: job(["one"]) });

  delayNextStatusWrite("workflowactions");
  expect((await fixture.requestAction("ci", "Resume", {}, { name: "early" })).phase).toBe("Pending");
  await fixture.change("ci", { suspend: true });
  // Later results are slow too, so the first write arrives first.
  delayNextStatusWrite("workflowactions");
  await fixture.plane.elapse(3 * delayMs);

  expect((await fixture.action("early")).status).toMatchObject({ phase: "Failed", reason: "NothingToResume" });
  expect(await fixture.status("ci")).toMatchObject({ phase: "Suspended" });
});
