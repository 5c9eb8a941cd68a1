import { expect, test } from "vitest";
import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { runs } from "#api/resources.ts";
import { gatesWait, recordWarning, runWarning, workflowEnd, workspaceWarning } from "./status-events.ts";

const running: RunStatus = { phase: "Running", attempt: 1, assignedPod: "p" };

test.each<[string, RunStatus | undefined, RunStatus, string | undefined]>([
  ["a Run that ended with its Pod", running, { phase: "Failed", reason: "PodDeleted", message: "gone" }, "PodDeleted"],
  [
    "a Run that continues after a lost attempt",
    running,
    { phase: "Pending", attempts: [{ number: 1, reason: "NodeLost" }] } as RunStatus,
    "NodeLost",
  ],
  ["a Run that had not started", { phase: "Scheduled", assignedPod: "p" }, { phase: "Pending" }, "PodLost"],
  ["a Run that stays where it was", running, running, undefined],
  ["a Run that is new", undefined, { phase: "Pending" }, undefined],
  ["a Run that succeeds", running, { phase: "Succeeded" }, undefined],
])("%s", (_sentence, old, status, reason) => {
  expect(runWarning(old, status)?.reason).toBe(reason);
});

test("a lost workspace is reported once", () => {
  const bound: PersistentWorkspaceStatus = { phase: "Bound", boundPod: "p" };
  const lost: PersistentWorkspaceStatus = { phase: "Lost", boundPod: "p" };
  expect(workspaceWarning(bound, lost)).toEqual({ reason: "WorkspaceLost", message: expect.stringContaining("p") });
  const messageAfter = (save: object) => workspaceWarning(bound, { ...lost, save: save as never })?.message;
  expect(messageAfter({ archive: "a" })).toContain("files are saved");
  expect(messageAfter({ error: "too large" })).toContain("files could not be saved: too large");
  expect(workspaceWarning(lost, lost)).toBeUndefined();
  expect(workspaceWarning(undefined, bound)).toBeUndefined();
});

const inProgress = { phase: "Running" } as WorkflowRunStatus;
const ended = (phase: "Succeeded" | "Failed", reason?: string) =>
  ({ phase, reason, message: "why" }) as WorkflowRunStatus;

test.each<[string, WorkflowRunStatus, WorkflowRunStatus, string | undefined]>([
  ["a failure is a warning", inProgress, ended("Failed", "JobFailed"), "Warning JobFailed"],
  ["a run that timed out is a warning", inProgress, ended("Failed", "TimedOut"), "Warning TimedOut"],
  ["a stopped run is neither a warning nor a success", inProgress, ended("Failed", "Stopped"), "Normal Stopped"],
  ["what was terminated, neither", inProgress, ended("Failed", "Terminated"), "Normal Terminated"],
  ["a success", inProgress, ended("Succeeded"), "Normal RunCompleted"],
  ["nothing twice", ended("Failed", "JobFailed"), ended("Failed", "JobFailed"), undefined],
  ["nothing before the end", inProgress, inProgress, undefined],
])("the end of a workflow: %s", (_, old, status, want) => {
  const reported = workflowEnd(old, status);
  expect(reported && `${reported.type} ${reported.reason}`).toBe(want);
});

test("a problem becomes a Warning about the object, and no problem emits nothing", () => {
  const received: unknown[][] = [];
  const recorder = { event: (...args: unknown[]) => void received.push(args) };
  const run = { metadata: { name: "r", namespace: "n", uid: "u" }, spec: { runtime: "b", source: { inline: "x" } } };
  recordWarning(recorder, runs, run, undefined);
  recordWarning(undefined, runs, run, { reason: "PodLost", message: "y" });
  recordWarning(recorder, runs, run, { reason: "NodeLost", message: "gone" });
  const reference = { apiVersion: "kruntimes.io/v1alpha1", kind: "Run", name: "r", namespace: "n", uid: "u" };
  expect(received).toEqual([[reference, "Warning", "NodeLost", "gone"]]);
});

const gate = (phase: "Suspended" | "Waiting" | "Succeeded", message?: string) => ({
  phase: "Suspended" as const,
  steps: [{ name: "approve", phase, ...(phase === "Suspended" && { reason: "WaitsForResume", message }) }],
});
const gates = (jobs: object): WorkflowRunStatus => ({ phase: "Running", jobs }) as WorkflowRunStatus;

test.each<[string, WorkflowRunStatus | undefined, WorkflowRunStatus, string | undefined]>([
  [
    "a gate begins to wait",
    gates({ a: gate("Waiting") }),
    gates({ a: gate("Suspended", "Deploy?") }),
    "gate a/approve is waiting to be resumed: Deploy?",
  ],
  [
    "several do, and one does already",
    gates({ a: gate("Suspended") }),
    gates({ a: gate("Suspended"), b: gate("Suspended", "waiting to be resumed"), c: gate("Suspended") }),
    "gate b/approve (and 1 more) is waiting to be resumed",
  ],
  ["a gate waits as before", gates({ a: gate("Suspended") }), gates({ a: gate("Suspended") }), undefined],
  ["a gate has opened", gates({ a: gate("Suspended") }), gates({ a: gate("Succeeded") }), undefined],
  ["a run has just begun", undefined, gates({ a: gate("Waiting") }), undefined],
])("%s: the Events for gates", (_sentence, old, status, want) => {
  expect(gatesWait(old, status)?.message).toBe(want);
});
