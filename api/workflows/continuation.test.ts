import { expect, test } from "vitest";
import type { PlannedJob } from "../kinds/workflow-reuse.ts";
import type { WorkflowRun } from "../kinds/workflow-run.ts";
import { continuationAnnotation, continuationOf, continuedUid, describeOutcome } from "./continuation.ts";

const first: WorkflowRun = {
  metadata: { name: "first", uid: "first" },
  spec: {},
  status: {
    phase: "Failed",
    jobs: { prep: { phase: "Succeeded" }, send: { phase: "Failed" }, report: { phase: "Skipped" } },
  },
};

function later(name: string, reused: string, spec: WorkflowRun["spec"] = {}, leftOut: string[] = []): WorkflowRun {
  const jobs = ["prep", "send", "report"].map(
    (id): PlannedJob => ({ id, decision: leftOut.includes(id) ? "LeaveOut" : "Run", message: "" }),
  );
  const reuse = { name: reused, uid: reused, attempt: 1, confirmed: true, jobs };
  return { metadata: { name, uid: name }, spec, status: { phase: "Succeeded", reuse } };
}

/** @param runs the oldest run comes first */
const continuationAmong = (...runs: WorkflowRun[]) =>
  continuationOf(first, (uid) => runs.filter((run) => continuedUid(run) === uid));

test("a run that has left out all unfinished jobs is not a continuation, but a run that reuses it can be", () => {
  const prep = later("prep", "first", { trial: {}, onlyJobs: ["prep"] }, ["send", "report"]);
  const rest = later("rest", "prep", { trial: {} });

  expect(continuationAmong(prep)).toBeUndefined();
  expect(continuationAmong(prep, rest)).toBe(rest);
});

test("a run that has done a part of the unfinished work names the jobs that it has left out", () => {
  const send = later("send", "first", { trial: {}, onlyJobs: ["send"] }, ["report"]);

  expect(continuationAmong(send)).toBe(send);
  expect(describeOutcome(send)).toBe("(a trial without report, Succeeded)");
});

test("a regular run takes precedence over a newer trial", () => {
  const regular = later("regular", "first");
  expect(continuationAmong(regular, later("trial", "first", { trial: {} }))).toBe(regular);
});

test("a deleted continuation is found through its record, unless the annotation was copied from another run", () => {
  const annotations = { ...continuationAnnotation(first, later("deleted", "first")) };
  const recorded = { ...first, metadata: { ...first.metadata, annotations } };
  const next: WorkflowRun = { metadata: { name: "next", uid: "next" }, spec: {} };

  expect(continuationOf(recorded, () => [])?.metadata.name).toBe("deleted");
  expect(continuationOf(recorded, (uid) => (uid === "deleted" ? [next] : []))).toBe(next);
  expect(continuationOf({ ...recorded, metadata: { ...recorded.metadata, uid: "copy" } }, () => [])).toBeUndefined();
});
