/** Tests that an action's result and its effect agree if the API server applies a write after its sender gave up. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";

let fixture: ActionFixture;
beforeEach(async () => {
  fixture = await new ActionFixture().start();
});
afterEach(() => fixture.stop());

/** Longer than the client waits for a response. */
const delayMs = 45_000;

function delayNextRunStatus(): void {
  const { faults } = fixture.plane.api;
  faults.onRequest = ({ verb, resource, subresource }) => {
    if (verb === "get" || !resource.startsWith("workflowruns.") || subresource !== "status") return undefined;

    faults.onRequest = undefined;
    return { kind: "delay", ms: delayMs };
  };
}

/** Every result is slow, so the first write also arrives first. */
function delayResults(): void {
  fixture.plane.api.faults.onRequest = ({ verb, resource, subresource, body }) => {
    const isStatusWrite = verb !== "get" && resource.startsWith("workflowactions.") && subresource === "status";
    const isResult = isStatusWrite && (body as WorkflowAction).status?.phase !== "Pending";
    return isResult ? { kind: "delay", ms: delayMs } : undefined;
  };
}

async function restartControllers(): Promise<void> {
  fixture.plane.stopControllers();
  await fixture.start();
}

async function changeLeader(): Promise<void> {
  await fixture.plane.elapse(delayMs - 10_000);
  await restartControllers();
}

const waysToGiveUp: [string, () => Promise<void>][] = [
  ["times out", async () => {}],
  ["arrives after a leader change", changeLeader],
];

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

  delayNextRunStatus();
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

const startSuspended = () => fixture.run("ci", { a: job(["one"]) }, { suspend: true });

/** Each situation rejects a Resume, and then changes so that the Resume would succeed. */
const situations: Record<string, { readonly hasRun: boolean; change(): Promise<unknown> }> = {
  "the run is suspended": { hasRun: true, change: () => fixture.requestAction("ci", "Suspend") },
  "the run is created": { hasRun: false, change: startSuspended },
  "the run is created again": {
    hasRun: true,
    async change() {
      await fixture.plane.client.of(workflowRuns).delete({ name: "ci", namespace });
      await startSuspended();
    },
  },
};

describe.each(waysToGiveUp)("if the write of a rejection %s", (_, giveUp) => {
  test.each(Object.entries(situations))("the result is still true after %s", async (_, { hasRun, change }) => {
    if (hasRun) await fixture.run("ci", { a: job(["one"]) });

    delayResults();
    expect((await fixture.requestAction("ci", "Resume", {}, { name: "early" })).phase).toBe("Pending");

    await change();
    await giveUp();
    await fixture.plane.elapse(3 * delayMs);

    const { phase } = (await fixture.action("early")).status ?? {};
    expect(phase).not.toBe("Pending");
    expect((await fixture.status("ci")).phase).toBe(phase === "Succeeded" ? "Running" : "Suspended");
  });
});
