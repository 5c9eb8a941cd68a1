import { expect, test, vi } from "vitest";
import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { liveLookups } from "./lookups.ts";

test("a WorkflowRun is found as soon as it exists, and is forgotten half a second after its deletion", async () => {
  const plane = new ControlPlane();
  const { recentWorkflowRun } = liveLookups(() => plane.client, plane.clock);
  const uid = async (namespace = "default") => (await recentWorkflowRun(namespace, "ci"))?.metadata.uid;
  expect(await uid()).toBeUndefined();
  const spec = { workflowRef: { name: "w" } };
  const { metadata } = await plane.create(workflowRuns, { metadata: { name: "ci", namespace: "default" }, spec });
  expect([await uid(), await uid("other")]).toEqual([metadata.uid, undefined]);
  await plane.client.of(workflowRuns).delete(metadata);
  expect(await uid()).toBe(metadata.uid);
  await plane.elapse(500);
  expect(await uid()).toBeUndefined();
  plane.stop();
});

test("a workspace is found as soon as it exists, and is forgotten half a second after its deletion", async () => {
  const plane = new ControlPlane();
  const { recentWorkspace } = liveLookups(() => plane.client, plane.clock);
  const uid = async () => (await recentWorkspace("default", "build"))?.metadata.uid;
  expect(await uid()).toBeUndefined();
  const workspace = { metadata: { name: "build", namespace: "default" }, spec: { runtime: "bash" } };
  const { metadata } = await plane.create(persistentWorkspaces, workspace);
  expect(await uid()).toBe(metadata.uid);
  await plane.client.of(persistentWorkspaces).delete(metadata);
  expect(await uid()).toBe(metadata.uid);
  await plane.elapse(500);
  expect(await uid()).toBeUndefined();
  plane.stop();
});

test("steps that start together share one read of their WorkflowRun, and a failed read is not reused", async () => {
  const plane = new ControlPlane();
  const spec = { workflowRef: { name: "w" } };
  const { metadata } = await plane.create(workflowRuns, { metadata: { name: "ci", namespace: "default" }, spec });
  const { recentWorkflowRun } = liveLookups(() => plane.client, plane.clock);
  const request = vi.spyOn(plane.client.transport, "request").mockRejectedValueOnce(new Error("connection reset"));
  await expect(recentWorkflowRun("default", "ci")).rejects.toThrow("connection reset");

  const found = await Promise.all(Array.from({ length: 8 }, () => recentWorkflowRun("default", "ci")));
  expect(found.map((run) => run?.metadata.uid)).toEqual(Array(8).fill(metadata.uid));
  expect(request).toHaveBeenCalledTimes(2);
  plane.stop();
});
