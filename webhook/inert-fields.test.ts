import { expect, test } from "vitest";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { review } from "#test/support/admission.ts";
import { controller, lookups } from "./testing/objects.ts";

type Fields = WorkflowRunSpec & { readonly wasResumed?: true };

const jobs = { a: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } };
const runWith = ({ wasResumed, ...spec }: Fields) => ({
  metadata: { uid: "uid", name: "ci" },
  spec: { jobs, ...spec },
  ...(spec.suspend && !wasResumed && { status: { phase: "Suspended", suspended: true } }),
});

test.each<[Fields | undefined, Fields, string[]]>([
  [undefined, { suspend: true }, []],
  [undefined, { shutdown: "Stop" }, ["Stop"]],
  [{}, { shutdown: "Stop" }, ["Stop"]],
  [{ shutdown: "Stop" }, { shutdown: "Terminate", suspend: true }, ["Terminate", "Suspend"]],
  [{ suspend: true }, { suspend: false }, ["Resume"]],
  [{ suspend: true }, {}, ["Resume"]],
  [{ suspend: true, wasResumed: true }, {}, []],
  [{}, { suspend: false }, []],
  [{ shutdown: "Stop", suspend: true }, { shutdown: "Stop", suspend: true, ttlSecondsAfterFinished: 1 }, []],
])("a change from %j to %j gets warnings that name the WorkflowActions %j", async (before, after, actions) => {
  const operation = before === undefined ? "CREATE" : "UPDATE";
  const objects = { object: runWith(after), ...(before && { oldObject: runWith(before) }) };

  const verdict = await review(
    { operation, kind: "WorkflowRun", namespace: "n", ...objects },
    { controller, lookups: lookups({}) },
  );

  const warnings = actions.map((action) => expect.stringContaining(`WorkflowAction with "action: ${action}"`));
  expect(verdict).toEqual({ kind: "admitted", warnings });
});
