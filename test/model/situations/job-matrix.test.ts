import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { JobContext } from "#controllers/workflow-run/job/context.ts";
import { jobMatrixObservers } from "#controllers/workflow-run/job/observe-matrix.ts";
import { type JobMatrixEvent, jobMatrixMachine } from "#machines/job-matrix/machine.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";
import { satisfied, sentByRetry, waitingCases } from "./job-cases.ts";
import {
  type Case,
  containing,
  ending,
  inPhases,
  jobContextOf,
  now,
  type Objects,
  planWith,
  terminatedRun,
} from "./job-objects.ts";
import { observerSituations, testObservers } from "./situations.ts";

const wrongShape = {
  jobs: {
    build: job([step("test")], { strategy: { matrix: { n: "${{ fromJSON('[1]') }}", include: [{ n: [4, 5] }] } } }),
  },
};
const withoutNeeds = [
  { ...satisfied[0], needs: [] },
  { ...satisfied[1], dependencies: [] },
] as const;

const build = job([step("test"), step("package")], { strategy: { matrix: { n: [1, 2] } } });
const plan = planWith(build);
const resolved = { type: "MATRIX_RESOLVED", instances: 2, now } as const;
const size = 2 * ('{"n":1}'.length + 3 * 256);
const phases = inPhases<JobStatus, Objects, JobMatrixEvent, JobContext>;

function second(
  phase: JobStatus["phase"],
  facts: object,
  objects: Partial<Objects> = {},
): Case<Objects, JobMatrixEvent> {
  const jobs: Record<string, JobStatus> = {
    "build.0": { phase: "Succeeded", outputs: { a: "1", b: "1" } },
    "build.1": { phase, outputs: { a: "2", b: "", c: "" } },
  };
  return [
    { plan, jobs, ...objects },
    { type: "INSTANCES_SEEN", instances: Object.entries(jobs), failFast: true, ...facts, now },
  ];
}

function firstFailed(failFast: boolean, runAttempt: number): Case<Objects, JobMatrixEvent> {
  const jobs = { "build.0": { phase: "Failed" }, "build.1": { phase: "Running" } } as const;
  const strategy = { matrix: { n: [1, 2] }, "fail-fast": failFast };
  return [
    { plan: planWith({ ...build, strategy }), jobs, run: { attempt: runAttempt } },
    { type: "INSTANCES_SEEN", instances: Object.entries(jobs), failFast, runAttempt, now },
  ];
}

function replaced(): Case<Objects, JobMatrixEvent> {
  const jobs = { "build.0": { phase: "Succeeded" }, "build.1": { phase: "Cancelled", reason: "Superseded" } } as const;
  return [
    { plan, jobs },
    { type: "INSTANCES_SEEN", instances: Object.entries(jobs), failFast: true, outputs: {}, now },
  ];
}

const outputs = { a: "2", b: "1", c: "" };

testObservers("job-matrix", {
  inputs: observerSituations(jobMatrixMachine, jobMatrixObservers, {
    ...phases(["Waiting"], jobContextOf, {
      ...waitingCases(build, resolved),
      "the instances just fit": [{ plan, bytesLeft: size }, ...satisfied, resolved],
      "the instances do not fit": [
        { plan, bytesLeft: size - 1 },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "StatusTooLarge", message: containing("2 instances with 2 steps"), now },
      ],
      "the matrix is empty": [
        { plan: planWith({ ...build, strategy: { matrix: { n: "${{ fromJSON('[]') }}" }, "allow-empty": true } }) },
        ...satisfied,
        { ...resolved, instances: 0 },
      ],
      "an entry has the wrong shape": [
        { plan: compileWorkflow(wrongShape, { path: "spec" }) },
        ...withoutNeeds,
        { type: "CANNOT_START", reason: "ExpressionFailed", message: containing("include"), now },
      ],
      "a run from before 0.7.0 accepts that entry": [
        { plan: compileWorkflow(wrongShape, { path: "spec", rulesVersion: 1 }) },
        ...withoutNeeds,
        { ...resolved, instances: 2 },
      ],
      "the matrix is invalid": [
        { plan: planWith({ ...build, strategy: { matrix: { n: "${{ fromJSON(needs.left.result) }}" } } }) },
        ...satisfied,
        { type: "CANNOT_START", reason: "ExpressionFailed", message: containing("matrix: "), now },
      ],
    }),
    ...phases(["Running"], jobContextOf, {
      "the instances are not listed yet": [{ plan }],
      "an instance is running": second("Running", {}),
      "an instance failed with fail-fast": firstFailed(true, 1),
      "an instance failed without fail-fast": firstFailed(false, 1),
      "a Retry has kept a failed instance": firstFailed(true, 2),
      "the instances succeeded": second("Succeeded", { outputs }),
      "the outputs do not fit": second("Succeeded", {}, { bytesLeft: 0 }),
      "an instance failed": second("Failed", { outputs }),
      "an instance was replaced": replaced(),
      "the run is ending": second("Cancelled", { outputs, ending }, terminatedRun),
    }),
  }),
  sentBy: sentByRetry,
});
