import { expect, test } from "vitest";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Informers } from "#controllers/informers.ts";
import { spansOf } from "./spans.ts";

const on = (day: number) => ({ startTime: `2027-01-0${day}T00:00:00Z`, completionTime: `2027-01-0${day}T00:01:00Z` });

test("an adopted job belongs only to the trace of the run in which it ran", () => {
  const train: JobStatus = { phase: "Succeeded", ...on(1), origin: { name: "first", uid: "first" } };
  const run: WorkflowRun = {
    metadata: { name: "second", uid: "second", creationTimestamp: on(2).startTime },
    spec: {},
    status: { phase: "Succeeded", ...on(2), jobs: { train, report: { phase: "Succeeded", ...on(2) } } },
  };

  // Jobs without steps or called runs need no cache.
  const [root] = spansOf(run, {} as Informers);
  expect(root?.children.map(({ name }) => name)).toEqual(["report"]);
});
