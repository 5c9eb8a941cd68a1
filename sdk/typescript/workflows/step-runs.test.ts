import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { JobAttempt, JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { aRun, at, aWorkflowRun } from "#cli/testing/objects.ts";
import { type Family, stepRuns } from "./step-runs.ts";

interface Ownership {
  readonly job: string;
  readonly attempt: number;
  readonly step?: string;
}

function child<T extends Run | WorkflowRun>(object: T, owner: string, { job, attempt, step }: Ownership): T {
  const childLabels = {
    [labels.job]: job,
    [labels.attempt]: String(attempt),
    ...(step !== undefined && { [labels.step]: step }),
  };
  const ownerReferences = [
    { apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun", name: owner, uid: `uid-${owner}`, controller: true },
  ];
  return { ...object, metadata: { ...object.metadata, labels: childLabels, ownerReferences } };
}

const earlier = (name: string, job: string, attempt: number, step: string, startedAt = 0) =>
  child(aRun(name, { phase: "Failed", startTime: at(startedAt) }), "ci", { job, attempt, step });

const job = (attempt: number, runName?: string, rest: Partial<JobStatus> = {}): JobStatus => ({
  phase: "Running",
  attempt,
  steps: [{ name: "test", phase: "Running", ...(runName !== undefined && { runName }) }],
  ...rest,
});

const failed = (...numbers: number[]): JobAttempt[] =>
  numbers.map((number) => ({ number, phase: "Failed", startTime: at(number) }));

const ended = (number: number, seconds: number): JobAttempt => ({
  number,
  phase: "Failed",
  startTime: at(0),
  completionTime: at(seconds),
});

const continued = (run: WorkflowRun): WorkflowRun => ({
  ...run,
  status: { phase: "Running", ...run.status, attempt: 3 },
});

const cases: Record<
  string,
  {
    jobs: Record<string, JobStatus>;
    family?: Partial<Family>;
    order?: string[];
    want: string[];
    missingAttempts?: string[];
  }
> = {
  "the only attempt of a job needs no number": {
    jobs: { build: job(1, "r1") },
    want: ["build/test r1"],
  },
  "an attempt that is newer than the status is not mistaken for an earlier one": {
    jobs: { build: job(2, "r2") },
    family: { runs: [earlier("r1", "build", 1, "test"), earlier("r3", "build", 3, "test")] },
    want: ["build (attempt 1)/test r1 *", "build (attempt 2)/test r2"],
  },
  "attempts are in order, and their steps are ordered by start time": {
    jobs: { build: job(3, "r3") },
    family: {
      runs: [
        earlier("r2", "build", 2, "test", 7),
        earlier("r1-test", "build", 1, "test", 5),
        earlier("r1-make", "build", 1, "make", 3),
      ],
    },
    want: [
      "build (attempt 1)/make r1-make *",
      "build (attempt 1)/test r1-test *",
      "build (attempt 2)/test r2 *",
      "build (attempt 3)/test r3",
    ],
  },
  "a step that a Retry has kept is listed in the attempt in which it ran": {
    jobs: {
      build: job(2, undefined, {
        steps: [
          { name: "make", phase: "Succeeded", runName: "r1-make" },
          { name: "test", phase: "Running", runName: "r2" },
        ],
      }),
    },
    family: { runs: [earlier("r1-test", "build", 1, "test", 5), earlier("r1-make", "build", 1, "make", 3)] },
    want: ["build (attempt 1)/make r1-make *", "build (attempt 1)/test r1-test *", "build (attempt 2)/test r2"],
  },
  "earlier attempts are listed before the current attempt starts": {
    jobs: { build: job(2) },
    family: { runs: [earlier("r1", "build", 1, "test")] },
    want: ["build (attempt 1)/test r1 *"],
  },
  "attempts that the status has dropped are listed while their Runs exist": {
    jobs: { build: job(12, "r12", { attempts: failed(2) }) },
    family: { runs: [earlier("r1", "build", 1, "test"), earlier("r2", "build", 2, "test")] },
    want: ["build (attempt 1)/test r1 *", "build (attempt 2)/test r2 *", "build (attempt 12)/test r12"],
  },
  "attempts whose Runs were deleted are reported as missing": {
    jobs: { build: job(3, "r3", { attempts: failed(1, 2) }) },
    family: { runs: [earlier("r2", "build", 2, "test")] },
    want: ["build (attempt 2)/test r2 *", "build (attempt 3)/test r3"],
    missingAttempts: ["build (attempt 1)"],
  },
  "an attempt that never ran is not reported as missing": {
    jobs: {
      build: job(2, "r2", { attempts: [{ number: 1, phase: "Failed", reason: "ExpressionFailed" }] }),
      lint: job(2, "l2", { attempts: [{ number: 1, phase: "Skipped", startTime: at(1) }] }),
    },
    want: ["build (attempt 2)/test r2", "lint (attempt 2)/test l2"],
  },
  "former matrix instances are reported as missing, like jobs": {
    jobs: {
      build: {
        phase: "Running",
        attempt: 2,
        instances: 1,
        former: [{ id: "build.1", matrix: {}, attempts: failed(1) }],
      },
      "build.0": job(2, "b0"),
    },
    want: ["build.0 (attempt 2)/test b0"],
    missingAttempts: ["build (attempt 1)"],
  },
  "jobs are in graph order and instances in numeric order, including former instances of a matrix": {
    jobs: {
      "build.10": job(2, "b10"),
      "build.2": job(2, "b2"),
      build: { phase: "Running", attempt: 2, instances: 2, attempts: failed(1) },
      first: job(1, "f"),
    },
    family: { runs: [earlier("b11", "build.11", 1, "test"), earlier("b2-1", "build.2", 1, "test")] },
    order: ["first", "build"],
    want: [
      "first/test f",
      "build.2 (attempt 1)/test b2-1 *",
      "build.2 (attempt 2)/test b2",
      "build.10 (attempt 2)/test b10",
      "build.11 (attempt 1)/test b11 *",
    ],
  },
  "an instance that ran under another index is not reported as missing": {
    jobs: { "build.0": job(2, "b0", { matrix: { os: "a" }, attempts: failed(1) }) },
    family: { runs: [earlier("b1", "build.1", 1, "test")] },
    want: ["build.0 (attempt 2)/test b0", "build.1 (attempt 1)/test b1 *"],
  },
  "the child WorkflowRuns of earlier attempts are included": {
    jobs: { call: { phase: "Running", attempt: 2, workflowRunName: "c2" } },
    family: {
      workflowRuns: [
        child(aWorkflowRun("c2", { mid: job(1, "m2") }), "ci", { job: "call", attempt: 2 }),
        child(aWorkflowRun("c1", { mid: job(2, "m1") }), "ci", { job: "call", attempt: 1 }),
      ],
      runs: [child(aRun("m0", undefined), "c1", { job: "mid", attempt: 1, step: "test" })],
    },
    want: [
      "call (attempt 1)/mid (attempt 1)/test m0 *",
      "call (attempt 1)/mid (attempt 2)/test m1 *",
      "call (attempt 2)/mid/test m2",
    ],
  },
  "the steps of a called run that a Retry has continued are listed in the caller's attempt in which they ran": {
    jobs: { call: { phase: "Running", attempt: 3, workflowRunName: "c", attempts: [ended(1, 10), ended(2, 20)] } },
    family: {
      workflowRuns: [
        child(
          continued(
            aWorkflowRun("c", {
              a: job(3, "a3", { attempts: [ended(1, 9), ended(2, 20)] }),
              b: job(1, "b1", { phase: "Succeeded", completionTime: at(10) }),
            }),
          ),
          "ci",
          { job: "call", attempt: 1 },
        ),
      ],
      runs: [1, 2].map((attempt) => child(aRun(`a${attempt}`, undefined), "c", { job: "a", attempt, step: "test" })),
    },
    want: [
      "call (attempt 1)/a (attempt 1)/test a1 *",
      "call (attempt 1)/b/test b1",
      "call (attempt 2)/a (attempt 2)/test a2 *",
      "call (attempt 3)/a (attempt 3)/test a3",
    ],
  },
  "the steps of a repeated matrix in a continued call are listed in the caller's attempt in which they ran": {
    jobs: { call: { phase: "Running", attempt: 2, workflowRunName: "c", attempts: [ended(1, 10)] } },
    family: {
      workflowRuns: [
        child(
          continued(
            aWorkflowRun("c", {
              m: { phase: "Running", instances: 1, former: [{ id: "m.0", matrix: {}, attempts: [ended(1, 9)] }] },
              "m.0": job(2, "m2"),
            }),
          ),
          "ci",
          { job: "call", attempt: 1 },
        ),
      ],
      runs: [child(aRun("m1", undefined), "c", { job: "m.0", attempt: 1, step: "test" })],
    },
    want: ["call (attempt 1)/m.0 (removed) (attempt 1)/test m1 *", "call (attempt 2)/m.0 (attempt 2)/test m2"],
  },
  "a continued call keeps its attempts after a Retry has repeated its matrix with other values": {
    jobs: {
      m: {
        phase: "Running",
        instances: 1,
        former: [{ id: "m.0", matrix: {}, attempts: [ended(1, 10), ended(2, 20)] }],
      },
      "m.0": { phase: "Queued", attempt: 3 },
    },
    family: {
      workflowRuns: [
        child(continued(aWorkflowRun("c", { a: job(1, "a1", { phase: "Failed", completionTime: at(19) }) })), "ci", {
          job: "m.0",
          attempt: 1,
        }),
      ],
    },
    want: ["m.0 (removed) (attempt 2)/a/test a1 *"],
  },
  "the steps of a called run that has yet to follow a Retry are listed in the caller's earlier attempt": {
    jobs: {
      call: {
        phase: "Running",
        attempt: 2,
        workflowRunName: "c",
        attempts: [ended(1, 10)],
        opened: { runAttempt: 2, attempt: 2, call: { name: "c", rootAttempt: 2 } },
      },
    },
    family: {
      workflowRuns: [
        child(aWorkflowRun("c", { a: job(1, "a1", { phase: "Failed", completionTime: at(9) }) }), "ci", {
          job: "call",
          attempt: 1,
        }),
      ],
    },
    want: ["call (attempt 1)/a/test a1"],
  },
  "an object that only resembles a child is ignored": {
    jobs: { build: job(2, "r2") },
    family: {
      runs: [
        child(aRun("stranger", undefined), "other", { job: "build", attempt: 1, step: "test" }),
        {
          metadata: { uid: "uid", name: "alone", labels: { [labels.job]: "build", [labels.attempt]: "1" } },
          spec: { runtime: "bash" },
        },
      ],
    },
    want: ["build (attempt 2)/test r2"],
  },
  "the Runs of an Action represent the step that uses it": {
    jobs: {
      build: {
        phase: "Running",
        steps: [{ name: "use", phase: "Running", steps: [{ name: "say", phase: "Running", runName: "s" }] }],
      },
    },
    want: ["build/use s"],
  },
};

test.each(Object.entries(cases))("%s", (_, { jobs, family = {}, order, want, missingAttempts = [] }) => {
  const found = stepRuns(aWorkflowRun("ci", jobs), { runs: [], workflowRuns: [], ...family }, order);
  expect(found.steps.map(({ runName, path, earlier }) => `${path.join("/")} ${runName}${earlier ? " *" : ""}`)).toEqual(
    want,
  );
  expect(found.missingAttempts).toEqual(missingAttempts);
});
