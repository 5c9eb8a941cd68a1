import { type Boundary, type MeasuredLifecycle, podSizes } from "./lifecycle.ts";

const each = (selectors: readonly string[], boundary: Boundary): Record<string, Boundary> =>
  Object.fromEntries(selectors.map((selector) => [selector, boundary]));

const jobs = "controllers/workflow-run/job";

const onlyForSteps = "Only the observers of steps pass this argument.";
const valuesExist = "The values of a job always exist. Only the values inside an Action can be invalid.";
const watches = "Only the controller's watches call this function.";
const chosenByKind = "The kind of the job selects the statechart, and therefore its observers.";
const listedTogether = "The instances of a matrix are listed in the same write as their number, each with its values.";
const hasFinished = "A job measures only the steps that have finished.";
const validAmounts = "Admission and the evaluation of requests reject an invalid amount.";

export const job: MeasuredLifecycle = {
  statecharts: ["job", "job-matrix", "job-workflow"],
  roots: [
    "controllers/workflow-run/job/backlog.ts#backlogOf",
    "controllers/workflow-run/job/context.ts#sharedContext",
    "controllers/workflow-run/job/context.ts#selectJob",
    "controllers/workflow-run/job/observe-stop.ts#observeRunStop",
  ],
  boundaries: {
    ...podSizes,
    "workflows/reuse/job-reads.ts#configMapKeys": {
      reason: "The observers only ask whether this list is empty.",
      tests: ["test/integration/job-reads.test.ts", "test/workflows"],
    },
    "controllers/workflow-run/job/reads.ts": {
      reason: "The observers only pass on the record of what a job has read. No guard depends on it.",
      tests: ["test/integration/job-reads.test.ts", "test/workflows"],
    },
    ...each(["api/runtimes/pod-problem.ts", "api/status/action-required.ts"], {
      reason: "The pool and the scheduler write the message of a wait. The observers only decide whether to copy it.",
      tests: ["sdk/typescript/workflows/display-phase.test.ts", "test/simulation/stuck-jobs.test.ts"],
    }),
    ...each(["api/kinds/", "api/schema/", "api/validation/", "api/batches/item-text.ts", "api/logs/"], {
      reason: "Schemas and parsers define the syntax of values and logs. The observers only pass on their results.",
      tests: ["api/validation", "api/batches/item-text.test.ts", "runtime/logs"],
    }),
    ...each(
      [
        "workflows/jobs/kinds.ts",
        "workflows/steps/kinds.ts",
        "workflows/script/",
        "workflows/step-runner/built-in-actions.ts",
        "workflows/matrix/entries.ts",
        "workflows/matrix/matrix.ts#expandMatrix",
        "workflows/runs/run-size.ts#sizeLimitError",
        "workflows/runs/run-size.ts#downloadLimitError",
      ],
      {
        reason: "The observers call these parts of the compiler again, with values that are known only at run time.",
        tests: ["workflows/compile", "workflows/script", "workflows/matrix", "workflows/step-runner", "test/workflows"],
      },
    ),
    ...each(
      [
        "api/names.ts",
        "controllers/workflow-run/job/resources.ts#limitsFor",
        "controllers/workflow-run/run/input-sources.ts",
        "controllers/workflow-run/step/runners.ts",
        "workflows/children/meta.ts",
        "workflows/children/workflow-run.ts#childWorkflowRun",
        "workflows/values/embedded-values.ts",
        "workflows/values/env.ts#scriptVariables",
        "workflows/values/env.ts#placeholderOf",
      ],
      {
        reason:
          "This code builds child objects for the effects. No event contains more than a name or an error from it.",
        tests: [
          "workflows/children",
          "workflows/values",
          "controllers/workflow-run/step",
          "test/simulation/job-requests.test.ts",
        ],
      },
    ),
  },
  impossible: {
    "api/runtimes/spec.ts": {
      "sizingOf: capacityOf(spec) ?? {}": validAmounts,
      "whyNeverFits: amountsOf(work.resources.requests) ?? {}": validAmounts,
    },
    "api/workflows/job-times.ts": {
      "queuedMsOf: parseTime(completionTime) ?? now": hasFinished,
      "runningMsOf: parseTime(times.completionTime) ?? now": hasFinished,
    },
    "api/workspaces/save.ts": {
      "pendingSave: save?.archive === undefined ? save?.request : undefined":
        "A job asks about a pending save only if the workspace has no archive.",
    },
    "controllers/workflow-run/concurrency/memberships.ts": {
      'whySuperseded: membership.message ?? ""': "Every transition that cancels a member records a message.",
    },
    "controllers/workflow-run/conditions.ts": {
      "evaluateIf: known.ok ? evaluateCondition(condition, known.values, progress) : known": valuesExist,
      "evaluateFlag: known.ok ? evaluateCondition(flag, known.values) : known": valuesExist,
    },
    [`${jobs}/batch.ts`]: {
      "batchChild: [call] (informers) => informers.batches,": watches,
      "buildBatch: [true] if (!compiled.ok) return { ok: false, message: formatErrors(compiled.errors) };":
        "The script of a batch has no expressions, and its limit is a quarter of the limit for a Run.",
    },
    [`${jobs}/call.ts`]: {
      "workflowRunChild: [call] (informers) => informers.workflowRuns,": watches,
      "inputsOf: callOf(context.job)?.with ?? []": chosenByKind,
    },
    [`${jobs}/context.ts`]: { "sharedContext: status.jobs ?? {}": "A run lists its jobs when it starts." },
    [`${jobs}/observe-call.ts`]: {
      "kindOf: [true] if (found === undefined) throw new RangeError(`job ${job.id} has no child object`);":
        chosenByKind,
    },
    [`${jobs}/observe-matrix.ts`]: {
      "matrixOf: [true] if (strategy === undefined) throw new RangeError(`job ${id} has no matrix`);": chosenByKind,
      "jobMatrixObservers: status.instances ?? 0": "The transition to Running records the number of instances.",
    },
    [`${jobs}/observe-queue.ts`]: {
      "stepsOfAttempt: parseTime(job.startTime) ?? 0": "A job's start is stored before its first Run can exist.",
    },
    [`${jobs}/observe-steps.ts`]: {
      "jobObservers: [true] if (context.backlog === undefined) return undefined;":
        "Only the contexts for effects lack a backlog.",
      "jobObservers: job.steps ?? []": "The transition to Queued lists the steps.",
    },
    [`${jobs}/observe-stop.ts`]: {
      'observeRunStop: cancelReasons.find((each) => each === reason) ?? "TimedOut"':
        "Every transition of a run to Stopping records one of these reasons.",
      'observeRunStop: message ?? "the run is stopping"': "Every transition of a run to Stopping records a message.",
    },
    [`${jobs}/workspace.ts`]: {
      'runtimeNameOf: [true] if (work === undefined) return { ok: false, message: "it has no steps" };': chosenByKind,
      'whyLeftEarly: workspace.status.boundPod ?? ""': "The transition to Bound records the Pod.",
      'startFailure: status.message ?? ""': "The transition to Lost records a message.",
    },
    "controllers/workflow-run/run/context.ts": {
      'valuesOf: graph.kind === "plan" && graph.compiled.ok ? runVa….inputs, graph.compiled.plan) : runValues(run, {})':
        "Jobs advance only if the run has a plan.",
    },
    "controllers/workflow-run/run/git-sources.ts": {
      "whyCommitIsRejected: declared?.ok ? commitConflict(decidedSources(context), { git: declared.git, commit }) : undefined":
        "The source job fails if the ref is invalid, and a Retry that changes the ref reopens that job.",
    },
    "controllers/workflow-run/step/cleanup.ts": {
      "extraCleanupMsAt: step.index < outer || index <= inner": onlyForSteps,
      "extraCleanupMsAt: action ? inside(action.step)": onlyForSteps,
      'observeStopping: [true] if (phase !== "Stopping") return [];':
        "A job handles STEPS_ENDED only while it is stopping.",
    },
    "controllers/workflow-run/step/scope.ts": {
      "jobScope: [call] () => ({ ok: true, env: {} }),": "Only a step reads the inherited variables.",
      "stepValues: [true] if (!known.ok) return known;": valuesExist,
    },
    "kube/reconcile-time.ts": {
      "reconcileTime: [call] () => (Number.isFinite(next) ? next : undefined),":
        "Only the controller reads the next deadline.",
    },
    "workflows/artifacts/artifacts.ts": {
      'resolveReference: memberOf(jobs, producer) ?? { phase: "Waiting" }':
        "A job resolves artifacts only after its producers have ended.",
    },
    "workflows/git/commit-use.ts": {
      'isCheckout: work.task.step.uses ?? ""': "A step is a built-in action because of its `uses`.",
    },
    "workflows/inputs/input-use.ts": {
      "anyUses: [true] if (names.size === 0) return false;": "Only a Retry passes a set that can be empty.",
      "inTemplate: template?.expressions ?? []": "Only a Retry passes a template that can be missing.",
    },
    "workflows/values/values.ts": {
      "limitsOf: dialect?.limits(job, contexts) ?? job.strategy ?? { failFast: true }":
        "Only a matrix and its instances ask for the limits.",
      'instanceStatuses: memberOf(jobs, `${id}.${index}`) ?? { phase: "Waiting" }': listedTogether,
      "instanceValues: status.matrix ?? {}": listedTogether,
      "mayLackOutputs: memberOf(jobs, id) ?? {}": "The `needs` context contains only jobs that have ended.",
    },
  },
};
