import { expect, test } from "vitest";
import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { step } from "../lib/settle.ts";
import {
  type PersistentWorkspaceEvent,
  persistentWorkspaceMachine,
  persistentWorkspaceStatus,
  restorePersistentWorkspace,
} from "./machine.ts";

const t0 = Date.parse("2026-07-06T12:00:00Z");
const message = "text for people";

function move(status: PersistentWorkspaceStatus | undefined, event: PersistentWorkspaceEvent) {
  const { snapshot, effects, changed } = step(persistentWorkspaceMachine, restorePersistentWorkspace(status), event);
  return { status: persistentWorkspaceStatus(snapshot), effects: effects.map(({ type }) => type), changed };
}

const bind: PersistentWorkspaceEvent = {
  type: "BIND",
  runtime: "bash",
  pod: "pod-a",
  podUID: "uid-a",
  path: "/workspace/persistent/ci",
  finalizer: true,
  now: t0,
};
const lose: PersistentWorkspaceEvent = { type: "LOSE", reason: "BoundPodDeleted", message, now: t0 + 9000 };
const deletion: PersistentWorkspaceEvent = { type: "DELETED", now: t0 + 8000 };
const expiry: PersistentWorkspaceEvent = {
  type: "TTL_SEEN",
  awaitsFirstRun: false,
  ttlSeconds: 1,
  cleanupPolicy: "DeleteAfterTTL",
  activeRuns: 0,
  hasElapsed: true,
  now: t0 + 8000,
};
const bound = move(undefined, bind).status;

test("the finalizer is on the object before the binding is written", () => {
  const first = move(undefined, { ...bind, finalizer: false });
  expect(first).toEqual({ status: { phase: "Pending" }, effects: ["addFinalizer"], changed: false });
  expect(move(first.status, bind).effects).toEqual([]);
});

test("binding records the Pod, UID, path and time, and sets the conditions", () => {
  expect(bound).toMatchObject({
    phase: "Bound",
    runtime: "bash",
    boundPod: "pod-a",
    boundPodUID: "uid-a",
    path: "/workspace/persistent/ci",
    boundTime: "2026-07-06T12:00:00.000000Z",
    conditions: [
      { type: "Bound", status: "True", reason: "Bound" },
      { type: "PodReady", status: "True", reason: "PodReady" },
    ],
  });
});

test("the waiting reason is recorded once and cleared by binding", () => {
  const wait: PersistentWorkspaceEvent = { type: "WAIT", reason: "NoReadyRuntimePods", message, now: t0 - 5000 };
  const waiting = move(undefined, wait).status;
  expect(waiting).toMatchObject({ reason: "NoReadyRuntimePods", conditions: [{ type: "Bound", status: "False" }] });
  expect(move(waiting, wait).changed).toBe(false);
  expect(move(waiting, bind).status).not.toHaveProperty("reason");
});

test("a lost workspace keeps its binding, is never bound again, and loses its finalizer", () => {
  const lost = move(bound, lose);
  expect(lost.effects).toEqual(["removeFinalizer"]);
  expect(lost.status).toMatchObject({ phase: "Lost", reason: "BoundPodDeleted", boundPodUID: "uid-a" });
  expect(move(lost.status, bind).changed).toBe(false);
  expect(move(lost.status, { type: "FINALIZER_LEFT" })).toMatchObject({ effects: ["removeFinalizer"], changed: false });
});

test("the TTL releases the workspace and then deletes it, and a missed deletion is requested again", () => {
  const released = move(bound, expiry);
  expect(released).toMatchObject({ status: { phase: "Released", reason: "TTLExpired" }, effects: ["requestDeletion"] });
  expect(move(released.status, { type: "NOT_DELETED" })).toMatchObject({
    effects: ["requestDeletion"],
    changed: false,
  });
});

test("deletion releases the workspace, and the finalizer stays for the agent", () => {
  const released = move(bound, deletion);
  expect(released).toMatchObject({ status: { phase: "Released" }, effects: [] });
  expect(move(released.status, { type: "FINALIZER_LEFT" }).effects).toEqual([]);
});

test("a released workspace whose Pod is lost becomes Lost, so that nothing waits for its agent", () => {
  const released = move(bound, deletion).status;
  expect(move(released, lose)).toMatchObject({ status: { phase: "Lost" }, effects: ["removeFinalizer"] });
});

test("a workspace that was never bound loses its finalizer immediately", () => {
  const released = move(undefined, deletion);
  expect(released).toMatchObject({ status: { phase: "Released" }, effects: ["removeFinalizer"] });
  expect(move(released.status, { type: "FINALIZER_LEFT" }).effects).toEqual(["removeFinalizer"]);
});

test("the last use is recorded once per change from active to unused, with the latest end time", () => {
  const used = move(bound, { type: "USE", activeRuns: 2, now: t0 + 1000 }).status;
  expect(used).toMatchObject({ activeRuns: 2 });
  expect(used.conditions?.find(({ type }) => type === "InUse")?.status).toBe("True");
  const ended = "2026-07-06T12:00:05.000000Z";
  const unused = move(used, { type: "UNUSED", lastUsedTime: ended, now: t0 + 6000 }).status;
  expect(unused).toMatchObject({ activeRuns: 0, lastUsedTime: ended });
  expect(move(unused, { type: "UNUSED", lastUsedTime: ended, now: t0 + 7000 }).changed).toBe(false);
  const earlier = "2026-07-06T12:00:04.000000Z";
  expect(move(used, { type: "UNUSED", lastUsedTime: ended, now: t0 }).status.lastUsedTime).toBe(ended);
  expect(move(unused, { type: "UNUSED", lastUsedTime: earlier, now: t0 }).changed).toBe(false);
});

test("a use that was never recorded still sets the time of the last use", () => {
  const ended = "2026-07-06T12:00:05.000000Z";
  expect(move(bound, { type: "UNUSED", lastUsedTime: ended, now: t0 + 6000 }).status).toMatchObject({
    activeRuns: 0,
    lastUsedTime: ended,
  });
});

test("a Pod that is merely not ready keeps the binding", () => {
  const down = move(bound, { type: "POD_NOT_READY", reason: "PodNotReady", message, now: t0 + 1000 });
  expect(down.status).toMatchObject({ phase: "Bound", boundPodUID: "uid-a" });
  expect(down.status.conditions?.find(({ type }) => type === "PodReady")).toMatchObject({ status: "False", message });
  expect(move(down.status, { type: "POD_NOT_READY", reason: "PodNotReady", message, now: t0 + 2000 }).changed).toBe(
    false,
  );
  expect(move(down.status, { type: "POD_READY", now: t0 + 3000 }).changed).toBe(true);
  expect(move(bound, { type: "POD_READY", now: t0 + 3000 }).changed).toBe(false);
});
