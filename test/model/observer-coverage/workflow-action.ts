import type { Boundary, MeasuredLifecycle } from "./lifecycle.ts";

const actions = "workflows/actions";

const all = (selectors: readonly string[], boundary: Boundary) =>
  Object.fromEntries(selectors.map((selector) => [selector, boundary]));

const hasValidInputs = "A run with jobs has inputs that its saved Workflow accepts.";
const hasLocation = "An agent stores every artifact at `runs/UID/artifacts/NAME`, in a directory or a bucket.";
const isPlanned = "The statechart rejects a request that has no plan.";
const usesAnAction = "Only a step with `uses` can download artifacts.";

export const workflowAction: MeasuredLifecycle = {
  statecharts: ["workflow-action"],
  roots: [
    `${actions}/apply.ts`,
    `${actions}/request.ts#planRequest`,
    `${actions}/retry.ts`,
    `${actions}/rejection.ts`,
    "controllers/workflow-action/observe-target.ts",
    "controllers/workflow-run/actions/target.ts#retryWithCaller",
  ],
  boundaries: {
    "machines/rerun/": {
      reason: "The table also has the rules for reuse, and each rule has a sample that depends on it.",
      tests: ["test/model/rerun.test.ts", "test/workflows"],
    },
    "api/kinds/": { reason: "Schemas are data that every component shares.", tests: ["api"] },
    ...all(["machines/job/", "machines/step/", "machines/step-gate/", "machines/workflow-run/", "machines/work/"], {
      reason: "An action sends events to these statecharts, which have separate oracles.",
      tests: ["test/model/paths.test.ts", "test/model/situations"],
    }),
    ...all(["workflows/jobs/", "workflows/steps/", "workflows/step-runner/"], {
      reason: "These tables describe the kinds of jobs and steps, and mostly serve the compiler.",
      tests: ["workflows/compile", "test/workflows"],
    }),
    ...all(["workflows/values/", "workflows/matrix/"], {
      reason: "Expression values and matrices belong to the lifecycle of a job.",
      tests: ["test/model/situations/job.test.ts", "test/model/situations/job-matrix.test.ts", "test/workflows"],
    }),
    ...all(
      [
        "controllers/workflow-run/run/",
        "workflows/runs/calls.ts",
        "workflows/runs/send-to-job.ts",
        "workflows/children/workspace.ts#workspaceNameOf",
        "api/workspaces/save.ts#survivesPod",
      ],
      {
        reason: "These helpers belong to the observers of jobs and runs.",
        tests: ["test/model/situations/job.test.ts", "test/model/situations/workflow-run.test.ts"],
      },
    ),
    "api/workflows/reuse-command.ts#reuseCommand": {
      reason: "krt and the console print the same command, and its flags decide nothing about an action.",
      tests: ["test/integration/krt-reuse.test.ts"],
    },
    "workflows/inputs/inputs.ts": {
      reason: "Inputs are converted and validated as when a run is created.",
      tests: ["workflows/inputs"],
    },
    "workflows/runs/node-field-selector.ts#parseNodeFieldSelector": {
      reason: "The observers see only the terms or the error, and the syntax has separate tests.",
      tests: ["workflows/runs/node-field-selector.test.ts"],
    },
  },
  impossible: {
    "api/artifacts/stamp.ts": {
      'isKeptWithBatch: location.filesystem?.path ?? location.s3?.key ?? ""': hasLocation,
      'isKeptWithBatch: entry?.startsWith(batchEntry("")) ?? false': hasLocation,
    },
    [`${actions}/describe-attempt.ts`]: {
      'reruns: forecasts.get(job) ?? "runs"': "Every reopened job is in the plan, and therefore has a forecast.",
    },
    [`${actions}/rejection.ts`]: {
      'findRejection: [true] if (value !== "Failed") return undefined;':
        "Every event that has an observer leads to Failed.",
    },
    [`${actions}/apply.ts`]: {
      'inOrder: metadata.creationTimestamp ?? ""': "The API server sets the creation time of every object.",
    },
    [`${actions}/plan-attempt.ts`]: {
      "planCalls: [false] if (result.ok) plans.set(facts.id, result.attempt);": hasValidInputs,
    },
    [`${actions}/plan-skip.ts`]: { "planSkip: inputs.ok ? inputs.values : {}": hasValidInputs },
    [`${actions}/reopen.ts`]: {
      "reopenMatrix: instance === undefined ? []": "A matrix and its instances are stored in the same status update.",
    },
    "controllers/workflow-run/actions/target.ts": {
      "retryWithCaller: run.status?.jobs ?? {}": "A Retry continues only a child run that has jobs.",
    },
    [`${actions}/retry.ts`]: {
      'acceptedRetry: [true] if (!result?.ok) throw new Error("the workflow-act…techart accepted a Retry that cannot be planned");':
        isPlanned,
    },
    [`${actions}/reused-artifacts.ts`]: {
      "calledArtifacts: level < maxLevels ? calledRunOf(job, calledRuns) : undefined":
        "The compiler rejects deeper calls. The limit only ends a cycle in a forged status.",
      "repeatCommand: [false] if (result.ok) missing = unavailableProducers([...reusedIn(result.attempt, lifetime)]);":
        hasValidInputs,
    },
    [`${actions}/skip.ts`]: { "acceptedSkip: [true] if (skipResult === undefined)": isPlanned },
    "workflows/runs/status-budget.ts": {
      'bytesOf: JSON.stringify(value) ?? ""': "An action measures only objects, and never undefined.",
    },
    "workflows/artifacts/artifact-uses.ts": {
      'downloadOf: step.uses ?? ""': usesAnAction,
      'actionStepOf: work.task.step.uses ?? ""': usesAnAction,
    },
    "workflows/inputs/run-inputs.ts": { "overrideInputs: before.ok ? before.values : {}": hasValidInputs },
    "workflows/retry/retry-artifacts.ts": {
      'producingRunUid: /runs\\/([^/]+)\\/artifacts\\//.exec(JSON.stringify(location))?.[1] ?? ""': hasLocation,
    },
    "workflows/retry/undone-jobs.ts": {
      "hasRunAfter: parseTime(earlier.completionTime) ?? 0": "Every job of a finished run has a completion time.",
    },
  },
};
