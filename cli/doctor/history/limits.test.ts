import { expect, test } from "vitest";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { StoredWork } from "./inventory.ts";
import { limitFindings, limitsOf } from "./limits.ts";

const day = 86_400_000;
const now = 100 * day;
const maxAge = "--retention-max-age=720h";
const maxObjects = "--retention-max-objects=100";
const runsPerWorkflow = "--retention-runs-per-workflow=10";

const finished = (days: number, change: Partial<StoredWork> = {}): StoredWork => ({
  finishedAt: now - days * day,
  objects: 2,
  hasTtl: false,
  workflow: "release",
  isScheduled: false,
  logs: [],
  ...change,
});

function report(args: string[] | undefined, work: StoredWork[], workflows: Workflow[] = []): string[] {
  const findings = limitFindings({ work, workflows }, args && limitsOf(args), now);
  return findings.map(({ level, text, advice }) => [level, text, advice].filter(Boolean).join(" | "));
}

test("the object limit is named with its real reach, even if a Workflow has kept an older run", () => {
  const work = [
    finished(20),
    finished(3, { workflow: "hook", objects: 60 }),
    finished(1, { workflow: "hook", objects: 60 }),
  ];
  expect(report([maxAge, maxObjects, runsPerWorkflow], work)).toEqual([
    "ok | runs reach back 20d (3 finished)",
    "warning | the runs of the last 3d fill retention.maxObjects=100, so runs are deleted before retention.maxAge=720h | Raise retention.maxObjects, or set ttlSecondsAfterFinished for Workflow hook (120 objects).",
  ]);
  expect(report([maxAge, maxObjects], work)[1]).toContain("set retention.runsPerWorkflow");
});

test.each([
  [[maxAge, maxObjects], "and are kept for retention.maxAge=720h"],
  [[maxObjects], "which is below retention.maxObjects=100"],
  [[], "and there is no retention"],
  [undefined, "you need permission to list Deployments"],
])("runs with a TTL do not count toward the limits %j", (args, text) => {
  const [coverage, limit] = report(args, [finished(9), finished(1, { hasTtl: true, objects: 500 })]);
  expect(coverage).toBe("ok | runs reach back 9d (2 finished, 1 with a TTL)");
  expect(limit).toMatch(new RegExp(`^ok \\| finished runs without a TTL use 2 objects.*${text}$`));
});

const defaults = expect.stringMatching(/^warning \| the default history limits .* of Workflow release \|/);
const explicit = "ok | explicit history limits delete the scheduled runs of Workflow release";

test.each([
  [[maxAge], {}, {}, [defaults]],
  [[runsPerWorkflow], {}, {}, [defaults]],
  [[maxAge, runsPerWorkflow], {}, {}, []],
  [[maxAge], {}, { ttlSecondsAfterFinished: 60 }, []],
  [[maxAge, runsPerWorkflow], { failedJobsHistoryLimit: 1 }, {}, [explicit]],
])("the history limits of a schedule are named if they apply: %j %j %j", (args, entry, spec, expected) => {
  const on = { schedule: [{ cron: "0 0 * * *", ...entry }] };
  const workflow = { metadata: { name: "release" }, spec: { on, jobs: {}, ...spec } } as unknown as Workflow;
  expect(report(args, [finished(1, { isScheduled: true })], [workflow]).slice(2)).toEqual(expected);
});
