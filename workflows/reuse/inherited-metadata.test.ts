import { expect, test } from "vitest";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { inheritedMetadata } from "./inherited-metadata.ts";

const exec = { time: "2026-03-01T02:00:00Z", job: "load", user: "ann", run: "exec-1", command: "ls" };
const inputs = { path: "../a", title: "a\nb" };
const earlier: WorkflowRun = {
  metadata: {
    name: "old",
    uid: "old",
    labels: { [labels.scheduleId]: "nightly", [labels.backfill]: "nightly", [labels.trigger]: "webhook" },
    annotations: {
      [annotations.untrustedInputs]: "path,title",
      [annotations.senderText]: "path:0:2,title:0:3",
      [annotations.execs]: JSON.stringify([exec]),
    },
  },
  spec: { inputs },
};

const pending = (spec: WorkflowRunSpec): WorkflowRun => ({ metadata: { name: "new", uid: "new" }, spec });
const planned = (spec: WorkflowRunSpec): WorkflowRun => ({
  ...pending(spec),
  status: { phase: "Running", reuse: { name: "old", uid: "old", attempt: 1, jobs: [] } },
});

test("a sender's text stays untrusted in the inputs that are carried over, and commands stay recorded", () => {
  expect(inheritedMetadata(pending({ inputs: { ...inputs, path: "../mine" } }), earlier)?.annotations).toEqual({
    [annotations.untrustedInputs]: "title",
    [annotations.senderText]: "title:0:3",
    [annotations.execs]: JSON.stringify([exec]),
  });
});

test("a run joins the schedule only when it has a plan, and a trial never does", () => {
  const labelsOf = (run: WorkflowRun) => Object.keys(inheritedMetadata(run, earlier)?.labels ?? {});

  expect(labelsOf(pending({}))).toEqual([labels.backfill]);
  expect(labelsOf(planned({}))).toEqual([labels.backfill, labels.scheduleId]);
  expect(labelsOf(planned({ trial: {} }))).toEqual([]);
});

test("a run that replaces an input of the schedule does not count as the scheduled run", () => {
  const labelsOf = (given: Record<string, string>) => inheritedMetadata(planned({ inputs: given }), earlier)?.labels;

  expect(labelsOf({ ...inputs, title: "another date" })).toEqual({});
  expect(labelsOf({ ...inputs, batchSize: "10" })).toEqual({
    [labels.backfill]: "nightly",
    [labels.scheduleId]: "nightly",
  });
});

test("a run that has inherited everything needs no further change", () => {
  const run = planned({ inputs });
  const metadata = { ...run.metadata, ...inheritedMetadata(run, earlier) };

  expect(inheritedMetadata({ ...run, metadata }, earlier)).toBeUndefined();
});
