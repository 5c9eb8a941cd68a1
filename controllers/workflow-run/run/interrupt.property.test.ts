import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { interruptJobs } from "#machines/workflow-run/interrupt.ts";
import { forAll, oneOf } from "#test/support/for-all.ts";

const done = { name: "done", phase: "Succeeded" } as const;
const later = { name: "later", phase: "Waiting" } as const;
const script = { name: "script", phase: "Running", runName: "run" } as const;

const activeSteps = oneOf<StepStatus[]>(
  script,
  { ...script, phase: "Stopping" },
  { name: "gate", phase: "Suspended", reason: "WaitsForResume" },
  { name: "action", phase: "Running", steps: [done, script, later] },
);

const jobs: fc.Arbitrary<JobStatus> = fc.oneof(
  oneOf<JobStatus[]>(
    { phase: "Waiting" },
    { phase: "Waiting", steps: [later] },
    { phase: "Running", workflowRunName: "called" },
    { phase: "Succeeded", steps: [done] },
    { phase: "Failed", reason: "StepFailed" },
  ),
  activeSteps.map(
    (step): JobStatus => ({ phase: step.phase === "Suspended" ? "Suspended" : "Running", steps: [done, step, later] }),
  ),
);

type Work = Pick<JobStatus | StepStatus, "phase"> & { readonly steps?: readonly Work[] };

const phasesIn = ({ phase, steps = [] }: Work): string[] => [phase, ...steps.flatMap(phasesIn)];
const ends: Readonly<Record<string, string>> = { Succeeded: "Succeeded", Failed: "Failed", Waiting: "Skipped" };

test("an interruption keeps finished work, skips waiting work, and cancels everything else at every depth", () =>
  forAll(fc.tuple(fc.array(jobs, { maxLength: 2 }), fc.array(jobs, { maxLength: 2 })), 100, ([plain, instances]) => {
    const all = [...instances, { phase: "Running", steps: [script] } satisfies JobStatus];
    const before: Record<string, JobStatus> = Object.fromEntries([
      ...plain.map((job, n) => [`test-${n}`, job]),
      ["test", { phase: "Running", instances: all.length }],
      ...all.map((job, n) => [`test.${n}`, { ...job, matrix: { n } }]),
    ]);
    const after = interruptJobs(before, { message: "the run was deleted", now: 1000 });

    expect(Object.keys(after)).toEqual(Object.keys(before));
    for (const [id, job] of Object.entries(before)) {
      const expected = phasesIn(job).map((phase) => ends[phase] ?? "Cancelled");
      const hasFailed = id === "test" && instances.some(({ phase }) => phase === "Failed");
      expect(phasesIn(after[id] ?? job), id).toEqual(hasFailed ? ["Failed"] : expected);
    }
  }));
