/** The values that a job's expressions read and produce. The rules are in docs/reference/expressions.md. */
import { expect } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import { ago, cannotStart, compiled, containing, invalid, now, owner, planWith } from "./job-objects.ts";

const plain = job([step("a")]);
const waiting: JobStatus = { phase: "Waiting" };

function finished(phase: StepStatus["phase"], outputs: Record<string, string> = {}): JobStatus {
  const failure = phase === "Failed" && { reason: "ExitNonZero", message: "no" };
  const steps: StepStatus[] = [{ name: "a", phase, runName: "r", outputs, completionTime: ago(0), ...failure }];
  return { phase: "Running", attempt: 1, startTime: ago(1000), steps };
}

/** Each dependency has its `result`, its `outcome`, and whether it fails the run. */
const dependencies = {
  succeeded: [{ phase: "Succeeded" }, "success", "success", false],
  failed: [{ phase: "Failed", reason: "StepFailed" }, "failure", "failure", true],
  "failed with continue-on-error": [{ phase: "Failed", continued: true }, "success", "failure", false],
  "skipped by its condition": [{ phase: "Skipped", reason: "ConditionNotMet" }, "skipped", "skipped", false],
  "skipped by a user": [{ phase: "Skipped", reason: "SkippedByUser", continued: true }, "success", "skipped", false],
  cancelled: [{ phase: "Cancelled", reason: "Superseded" }, "cancelled", "cancelled", true],
} satisfies Record<string, [JobStatus, string, string, boolean]>;

testCombinations(
  "the results of the instances that a job depends on",
  { first: namesOf(dependencies), second: namesOf(dependencies), hasOutput: booleans },
  ({ first, second, hasOutput }) => {
    const both = [dependencies[first], dependencies[second]];
    const outputs = {
      results: "${{ join(needs.left.instances.*.result) }}",
      outcomes: "${{ join(needs.left.instances.*.outcome) }}",
      values: "${{ join(needs.left.instances.*.matrix.n) }}",
      all: "${{ join(needs.left.instances.*.outputs.x) }}",
      merged: "${{ needs.left.outputs.x }}",
    };
    const left = { ...plain, outputs: { x: "1" }, strategy: { matrix: { n: [1, 2] } } };
    const recorded = hasOutput && { outputs: { x: "1" } };
    const instances = both.map(([status], index) => [
      `left.${index}`,
      { ...status, matrix: { n: index + 1 }, ...recorded },
    ]);
    if (!hasOutput && !both.every(([status]) => "continued" in status)) return undefined;
    return {
      status: finished("Succeeded"),
      objects: {
        plan: compiled({
          jobs: {
            left,
            build: { ...plain, needs: ["left"], outputs },
          },
        }),
        jobs: { left: { phase: "Succeeded", instances: 2, ...recorded }, ...Object.fromEntries(instances) },
      },
      reports: {
        STEPS_FINISHED: {
          outputs: {
            results: both.map(([, result]) => result).join(),
            outcomes: both.map(([, , outcome]) => outcome).join(),
            values: "1,2",
            all: hasOutput ? "1,1" : ",",
            merged: hasOutput ? "1" : "",
          },
          now,
        },
      },
    };
  },
);

/** Each condition has its value in a run that is not stopping, and its value after a Stop. */
const laterConditions = {
  "always()": [true, true],
  "!cancelled()": [true, false],
  "failure() || cancelled()": [false, true],
} as const;

testCombinations(
  "whether a job runs after a cancelled job",
  { condition: namesOf(laterConditions), reason: ["Stopped", "Superseded"], isDirect: booleans },
  ({ condition, reason, isDirect }) => {
    const jobs = {
      root: plain,
      left: { ...plain, needs: ["root"] },
      build: { ...plain, needs: ["left"], if: condition },
    };
    const cancelled: JobStatus = { phase: "Cancelled", reason };
    const [value, valueAfterStop] = laterConditions[condition];
    return {
      status: waiting,
      objects: {
        plan: compiled({ jobs }),
        jobs: isDirect
          ? { root: { phase: "Succeeded" }, left: cancelled }
          : { root: cancelled, left: { phase: "Skipped" } },
      },
      reports: { CANNOT_START: false },
      leadsTo: value && (reason === "Stopped" || valueAfterStop) ? "Queued" : "Skipped ConditionNotMet",
    };
  },
);

// A run can start, and advance its jobs, in the reconcile that writes its first status.
testCombinations(
  "the first attempt of a run, even before the run has a stored status",
  { isStored: booleans, wanted: [1, 2] },
  ({ isStored, wanted }) => ({
    status: waiting,
    objects: {
      plan: compiled({ jobs: { build: { ...plain, if: `run.attempt == ${wanted}` } } }),
      ...(!isStored && { observed: { run: owner } }),
    },
    reports: { CANNOT_START: false },
    leadsTo: wanted === 1 ? "Queued" : "Skipped ConditionNotMet",
  }),
);

testCombinations(
  "whether a missing output of a dependency is empty or an error",
  { left: ["succeeded", "empty matrix", "failed with continue-on-error", "skipped by a user"] },
  ({ left }) => {
    const status =
      left === "empty matrix" ? { phase: "Succeeded" as const, reason: "MatrixEmpty" } : dependencies[left][0];
    const build = { ...plain, needs: ["left"], outputs: { x: "${{ needs.left.outputs.x }}" } };
    return {
      status: finished("Succeeded"),
      objects: { plan: compiled({ jobs: { left: { ...plain, outputs: { x: "1" } }, build } }), jobs: { left: status } },
      reports: {
        STEPS_FINISHED:
          left === "succeeded" ? cannotStart("ExpressionFailed", 'output "x"') : { outputs: { x: "" }, now },
      },
    };
  },
);

const failures = {
  none: undefined,
  "a step": { phase: "Failed", reason: "StepFailed" },
  "its files": { phase: "Failed", reason: "WorkspaceLost" },
  "a stop": { phase: "Skipped", reason: "Stopped" },
} satisfies Record<string, JobStatus | undefined>;

testCombinations(
  "why the run fails, to a job that reads run.reason",
  {
    leftId: ["left", "root"],
    left: namesOf(failures),
    right: namesOf(failures),
    rightMsAgo: [undefined, 1000, 2000, 3000],
  },
  ({ leftId, left, right, rightMsAgo }) => {
    const ends = [
      { id: leftId, cause: left, msAgo: 2000 },
      { id: "right", cause: right, msAgo: rightMsAgo },
    ];
    const jobs = ends.map(({ id, cause, msAgo }) => [
      id,
      { phase: "Succeeded", ...failures[cause], ...(msAgo && { completionTime: ago(msAgo) }) },
    ]);

    // The ID decides between jobs that ended at the same time.
    const inOrder = rightMsAgo === 3000 || (rightMsAgo === 2000 && leftId === "root") ? ends.toReversed() : ends;
    const first =
      inOrder.find(({ cause }) => cause === "a step" || cause === "its files") ??
      inOrder.find(({ cause }) => cause === "a stop");
    const reason = first?.cause === "its files" ? "WorkspaceLost" : "JobFailed";
    const outputs = first ? { reason, message: containing(`job ${first.id} did not`) } : { reason: "", message: "" };
    return {
      status: finished("Succeeded"),
      objects: {
        plan: planWith({ ...plain, outputs: { reason: "${{ run.reason }}", message: "${{ run.message }}" } }),
        jobs: Object.fromEntries(jobs),
      },
      reports: { STEPS_FINISHED: { outputs, now } },
    };
  },
);

testCombinations(
  "the dependencies that have not finished, or that a group has replaced",
  { first: ["unlisted", "Running", "Succeeded", "Superseded"], isGithub: booleans },
  ({ first, isGithub }) => {
    const base = isGithub ? job([{ id: "a", github: { step: { run: "true" } } }], { github: {} }) : plain;
    // GitHub reports a replaced job as cancelled, even if it never started.
    const condition = "always() && needs.first.result == 'cancelled'";
    const build = { ...base, needs: ["first"], if: condition };
    const statuses = {
      unlisted: undefined,
      Running: { phase: "Running" },
      Succeeded: { phase: "Succeeded" },
      Superseded: { phase: "Failed", reason: "Superseded" },
    } as const;
    const status = statuses[first];
    const phase = status?.phase ?? "Waiting";
    const isReady = first === "Succeeded" || first === "Superseded";
    const started = isGithub && first === "Superseded" ? "Queued" : "Skipped ConditionNotMet";
    return {
      status: waiting,
      objects: {
        plan: compiled({ ...(isGithub && { github: {} }), jobs: { first: base, build } }),
        jobs: status ? { first: status } : {},
      },
      reports: {
        NEEDS_SEEN: { needs: [phase], now },
        IF_EVALUATED: expect.objectContaining({ dependencies: [{ id: "first", phase }] }),
      },
      leadsTo: isReady ? started : "Waiting",
    };
  },
);

const flags: Record<string, boolean> = {
  true: true,
  "${{ run.attempt == 1 }}": true,
  "${{ run.attempt == 2 }}": false,
  [invalid]: false,
};

testCombinations(
  "the outputs of a job, and whether its failure is tolerated",
  {
    invalidIn: [undefined, "the Workflow's env", "the job's env", "an output"],
    step: ["Succeeded", "Failed"],
    flag: Object.keys(flags),
  },
  ({ invalidIn, step, flag }) => {
    const valueIn = (place: typeof invalidIn, value: string) => (invalidIn === place ? invalid : value);
    const build: JobSpec = {
      ...plain,
      env: { B: valueIn("the job's env", "job"), C: "${{ secrets.TOKEN }}" },
      outputs: { first: valueIn("an output", "${{ env.A }}"), second: "${{ env.B }} ${{ job.status }}" },
      "continue-on-error": flag === "true" || flag,
    };
    const env = { A: valueIn("the Workflow's env", "workflow"), B: "overridden" };

    const second = `job ${step === "Failed" ? "failure" : "success"}`;
    const known = invalidIn === undefined ? { first: "workflow", second } : invalidIn === "an output" && { second };
    const error =
      invalidIn &&
      step === "Succeeded" &&
      cannotStart("ExpressionFailed", invalidIn === "an output" ? 'output "first"' : "env ");
    const hasFailed = invalidIn !== undefined || step === "Failed";
    return {
      status: finished(step),
      objects: { plan: compiled({ env, jobs: { build } }) },
      reports: {
        STEPS_FINISHED: {
          ...(known && { outputs: known }),
          ...error,
          ...(hasFailed && flags[flag] && { continued: true }),
          now,
        },
      },
    };
  },
);

testCombinations(
  "outputs that exceed their limits",
  { length: [8192, 8193], count: [7, 8], step: ["Succeeded", "Failed"] },
  ({ length, count, step }) => {
    const names = Array.from({ length: count }, (_, index) => `o${index}`);
    const value = "x".repeat(length);
    const outputs = { ...Object.fromEntries(names.map((name) => [name, "x${{ steps.a.outputs.x }}"])), last: "1" };

    // An output can have 8,192 characters, and all outputs together 65,536 with their names.
    const fitting = length > 8192 ? [] : names.slice(0, 7);
    const isTooLarge = fitting.length < count && step === "Succeeded";
    return {
      status: finished(step, { x: value.slice(1) }),
      objects: { plan: planWith({ ...plain, outputs }) },
      reports: {
        STEPS_FINISHED: {
          outputs: { ...Object.fromEntries(fitting.map((name) => [name, value])), last: "1" },
          ...(isTooLarge && cannotStart("OutputsTooLarge", `output "o${fitting.length}"`)),
          now,
        },
      },
    };
  },
);

testCombinations(
  "the instances of a matrix that is computed",
  { list: ["[]", "[2, 3]", "[1, 2, 3]", "{}", "{"], allowEmpty: booleans, wasRetried: booleans, isGithub: booleans },
  ({ list, allowEmpty, wasRetried, isGithub }) => {
    if (isGithub && allowEmpty) return undefined;

    const matrix = { n: `\${{ fromJSON('${list}') }}` };
    const build = isGithub
      ? job([{ id: "a", github: { step: { run: "true" } } }], { github: { strategy: { matrix } } })
      : { ...plain, strategy: { matrix, "allow-empty": allowEmpty } };
    const former = [1, 2, 4].map((n) => ({
      id: `build.${n}`,
      matrix: { n },
      attempts: [{ number: 1, phase: "Failed" as const }],
    }));

    const values: number[] | undefined =
      list.startsWith("{") || (list === "[]" && !allowEmpty) ? undefined : JSON.parse(list);
    const advice = list === "[]" && !isGithub ? "set strategy.allow-empty" : "matrix";
    return {
      statechart: "job-matrix",
      status: { ...waiting, ...(wasRetried && { former }) },
      objects: { plan: compiled({ ...(isGithub && { github: {} }), jobs: { build } }) },
      reports: {
        CANNOT_START: values === undefined && cannotStart("ExpressionFailed", advice),
        MATRIX_RESOLVED: values !== undefined && {
          instances: values.length,
          ...(wasRetried && { former: former.filter(({ matrix }) => !values.includes(matrix.n)) }),
          now,
        },
      },
    };
  },
);

testCombinations("matrices that together have too many steps", { instances: [144, 145] }, ({ instances }) => {
  const steps = Array.from({ length: 100 }, (_, index) => step(`s${index}`));
  const computed = (list: string) => job(steps, { strategy: { matrix: { n: `\${{ fromJSON(${list}) }}` } } });
  const jobs = { left: computed("needs.root.outputs.list"), build: computed("needs.root.outputs.list") };
  const root = { ...plain, outputs: { list: "[]" } };
  const list = JSON.stringify(Array.from({ length: 255 }, (_, index) => index));
  return {
    statechart: "job-matrix",
    status: waiting,
    objects: {
      plan: compiled({
        jobs: { root, left: { ...jobs.left, needs: ["root"] }, build: { ...jobs.build, needs: ["root"] } },
      }),
      jobs: { root: { phase: "Succeeded", outputs: { list } }, left: { phase: "Running", instances } },
    },
    reports: { CANNOT_START: instances > 144 && cannotStart("StatusTooLarge", "40001 steps in total") },
  };
});

testCombinations(
  "outputs that no longer fit after the job's own changes in this reconcile",
  { wasListed: booleans, spareBytes: [-1, 0] },
  ({ wasListed, spareBytes }) => {
    const status = finished("Succeeded", { x: "1".repeat(100) });
    const before = wasListed ? finished("Succeeded") : undefined;
    const outputs = { y: "<2>" };
    const growth = JSON.stringify(status).length - (before ? JSON.stringify(before).length : 0);
    // The API server stores `<` and `>` as six bytes each.
    const bytesLeft = growth + JSON.stringify(outputs).length + 10 + spareBytes;
    return {
      status,
      objects: { plan: planWith({ ...plain, outputs }), before, bytesLeft },
      reports: { STEPS_FINISHED: spareBytes < 0 ? cannotStart("OutputsTooLarge", "size limit") : { outputs, now } },
    };
  },
);
