import type { Run } from "#api/kinds/run.ts";
import { type JobStatus, maxJobArtifacts } from "#api/kinds/workflow-run.ts";
import type { RunFailureReason } from "#api/reasons.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { StepEvent, stepMachine } from "#machines/step/machine.ts";
import { cannotStartReasons, hasNamesLeft, type RunEnd, type StepFields } from "#machines/step/status.ts";
import { noStepEnded } from "#machines/work/derive.ts";
import { timestamp } from "#util/time.ts";
import type { StepPlan } from "#workflows/plan.ts";
import {
  firstSeen,
  observeMissing,
  observeRefusal,
  observeTaken,
  ownedObject,
  type Requested,
  sightingDelayMs,
} from "../children/observe.ts";
import { holds, notMet } from "../conditions.ts";
import { type JobContext, whyReplaced, whyUnavailable, workspaceOf } from "../job/context.ts";
import { type Budget, bytesOf } from "../status/budget.ts";
import { buildRun, runNameOf } from "./build-run.ts";
import { jobWith, observeCancel } from "./context.ts";
import { continuedAtStart, observeTurn, type StepSeen } from "./observe-start.ts";
import type { StepReport } from "./runner.ts";
import { stepRunners } from "./runners.ts";
import { once, ownValues } from "./scope.ts";
import { messageOf } from "./waiting.ts";

/** A script step, and the inputs for its decisions. */
export interface StepContext extends StepSeen {
  readonly context: JobContext;
  /** The job, with the changes from this pass. */
  readonly job: JobStatus;
  readonly budget: Budget;
  /** The Run that the stored step names. */
  readonly child: Requested<Run> | undefined;
  /** Builds the step's Run. Returns undefined if the files are lost, which the job handles. */
  readonly built: () => ReturnType<typeof buildRun> | undefined;
  /** Reads the result of the Run, and reserves space for it in the status. */
  readonly result: () => StepEvent | undefined;
}

export function scriptSeen({ chain, stepList, plan }: StepSeen, { collision = 0 }: StepFields): StepContext {
  const { context, budget, stored } = chain;
  const job = jobWith(chain, stepList);
  const name = stored?.find((step) => step.name === plan.name)?.runName;
  const child: StepContext["child"] =
    name === undefined ? undefined : { name, found: context.seen.runs.get(name) ?? { kind: "absent" } };
  const run = ownedObject(child);
  const built = once(() =>
    lostFiles(context, job) === undefined ? buildRun(context, job, stepList, plan, collision) : undefined,
  );
  const seen: StepContext = {
    chain,
    stepList,
    plan,
    context,
    job,
    budget,
    child,
    built,
    result: once(() => run && observeEnd(run, seen)),
  };
  return seen;
}

export const stepObservers: Observers<typeof stepMachine, StepContext> = {
  TURN_SEEN: observeTurn,
  CANNOT_START(seen) {
    const built = seen.built();
    // A missing Runtime may still be created. The workspace reports that it is waiting for the Runtime.
    if (built?.ok !== false || built.reason === "RuntimeNotFound") return undefined;
    const reason = cannotStartReasons.find((each) => each === built.reason) ?? "ExpressionFailed";
    return { reason, message: built.message, ...continuedAtStart(seen), now: seen.context.now };
  },
  DUE(seen) {
    const built = seen.built();
    return built?.ok ? { runName: built.run.metadata.name, now: seen.context.now } : undefined;
  },
  CHILD_SUCCEEDED: (seen, step) => resultOf(seen, step, "CHILD_SUCCEEDED"),
  CHILD_FAILED: (seen, step) => resultOf(seen, step, "CHILD_FAILED"),
  CHILD_CANCELLED: (seen, step) => resultOf(seen, step, "CHILD_CANCELLED"),
  CHILD_SKIPPED: (seen, step) => resultOf(seen, step, "CHILD_SKIPPED"),
  NAME_TAKEN(seen, step) {
    const taken = observeTaken(seen.context, "Run", requested(seen, step));
    return taken && { ...taken, runName: nextName(seen, step) };
  },
  CANCEL: (seen, step) => requested(seen, step) && observeCancel(seen.chain, seen.stepList, seen.plan),
  TERMINATION_MISSING(seen, step) {
    const run = ownedObject(requested(seen, step));
    return run && run.spec.termination === undefined ? {} : undefined;
  },
  CHILD_REFUSED: (seen, step) => observeRefusal(seen.context, requested(seen, step), seen.budget),
  WORKSPACE_LOST: (seen, step) =>
    lossBetweenAttempts(seen, step) ?? (noStepEnded(seen.job.steps ?? []) ? undefined : lossBeforeClaim(seen, step)),
  EMPTY_WORKSPACE_LOST(seen, step) {
    // A new Run is useless unless the job gets a new workspace.
    if (!ownedObject(seen.child) || !noStepEnded(seen.job.steps ?? []) || !hasNamesLeft(seen.job)) return undefined;
    const { context, job } = seen;
    const workspace = workspaceOf(context, job);
    const message = workspace.kind === "owned" ? whyReplaced(context, workspace) : lostFiles(context, job);
    return message !== undefined && isUnclaimed(seen, step)
      ? { message, runName: nextName(seen, step), now: context.now }
      : undefined;
  },
  CHILD_MISSING: (seen, step) => observeMissing(seen.context, requested(seen, step)),
  CHILD_SEEN(seen, step) {
    const run = ownedObject(requested(seen, step));
    return run && !lossBeforeClaim(seen, step) ? observeProgress(run, seen, firstSeen(seen.context, run)) : undefined;
  },
};

const requested = ({ child }: StepContext, { runName }: StepFields) => (child?.name === runName ? child : undefined);

const nextName = ({ context, job, plan, stepList }: StepContext, { collision = 0 }: StepFields): string =>
  runNameOf(context, job, plan, stepList.parent, collision + 1);

function resultOf<Type extends StepEvent["type"]>(seen: StepContext, step: StepFields, type: Type) {
  const result = requested(seen, step) && seen.result();
  return result?.type === type ? (result as Extract<StepEvent, { type: Type }>) : undefined;
}

/**
 * Returns why a step's files are unavailable, or undefined if they exist or have yet to be created. A workspace that a step has
 * used never comes back. Before first use, a missing workspace is created.
 */
function lostFiles(context: JobContext, job: JobStatus): string | undefined {
  const workspace = workspaceOf(context, job);
  return noStepEnded(job.steps ?? []) && workspace.kind === "absent" ? undefined : whyUnavailable(workspace);
}

/** Whether no attempt of the Run has started, and none can start in its current phase. */
export const neverClaimed = (run: Run): boolean =>
  (run.status?.attempt ?? 0) === 0 && (run.status?.phase ?? "Pending") === "Pending";

function isUnclaimed(seen: StepContext, step: StepFields): boolean {
  const child = requested(seen, step);
  const run = ownedObject(child);
  return run ? neverClaimed(run) : child !== undefined && step.startTime === undefined;
}

/** Reports files that were lost before the step's Run was created or claimed. */
function lossBeforeClaim(seen: StepContext, step: StepFields) {
  const message = isUnclaimed(seen, step) ? lostFiles(seen.context, seen.job) : undefined;
  return message === undefined ? undefined : { message, now: seen.context.now };
}

/** Reports files that were lost after an attempt had used them. The scheduler would keep the Run pending forever. */
function lossBetweenAttempts(seen: StepContext, step: StepFields) {
  const run = ownedObject(requested(seen, step));
  if (run?.status?.phase !== "Pending" || neverClaimed(run)) return undefined;
  const message = whyUnavailable(workspaceOf(seen.context, seen.job));
  return message === undefined ? undefined : { message, now: seen.context.now };
}

function observeEnd(run: Run, input: StepContext): StepEvent | undefined {
  const { job, budget } = input;
  const { now } = input.context;
  const status = run.status ?? { phase: "Pending" };
  if (!["Succeeded", "Failed", "Timeout", "Cancelled"].includes(status.phase)) return undefined;
  const report = reportOf(input.context, input.plan, run);
  const { warnings = [] } = report;
  const end: RunEnd = {
    now,
    ...(warnings.length > 0 && budget.take(bytesOf(warnings)) && { warnings }),
    ...(status.exitCode === undefined ? {} : { exitCode: status.exitCode }),
    ...(status.attempt === undefined ? {} : { attempt: status.attempt }),
    ...(status.startTime === undefined ? {} : { startTime: status.startTime }),
    ...(status.completionTime === undefined ? {} : { completionTime: status.completionTime }),
  };
  const failed = (reason: Exclude<RunFailureReason, "Cancelled">, left: FailureDetails): StepEvent => {
    const continued = report.continued || continuesOnError(input);
    return { type: "CHILD_FAILED", reason, ...(continued && { continued }), ...end, ...left };
  };
  const outputs = status.outputs && report.outputs;
  switch (status.phase) {
    case "Succeeded": {
      if (report.skipped) return { type: "CHILD_SKIPPED", message: whySkipped(input.plan), now };
      const size = bytesOf([outputs, status.artifactRefs]);
      if (!budget.take(size)) {
        const text = `the outputs and artifacts of Run ${run.metadata.name} would exceed the size limit of the WorkflowRun's status`;
        return failed("OutputsTooLarge", { message: text });
      }
      const artifacts = artifactCount(job, run);
      if (artifacts > maxJobArtifacts) {
        const text = `after Run ${run.metadata.name}, the job would have ${artifacts} distinct artifacts, but the limit is ${maxJobArtifacts}; store a directory as one artifact, or split the job`;
        return failed("ArtifactInvalid", { message: text, ...(outputs && { outputs }) });
      }
      return { type: "CHILD_SUCCEEDED", ...(outputs && { outputs }), ...end };
    }
    case "Failed":
    case "Timeout":
      return failed(failureOf(status.reason), failureDetails(run, outputs, report.error, input));
    default:
      return { type: "CHILD_CANCELLED", ...end, ...failureDetails(run, outputs, undefined, input) };
  }
}

const reportOf = (context: JobContext, { work }: StepPlan, run: Run): StepReport =>
  stepRunners[work.kind]?.report(context, work, run) ?? { outputs: run.status?.outputs ?? {} };

function whySkipped({ work, if: condition }: StepPlan): string {
  return work.kind === "github" && work.step.phase === "main" ? notMet(condition) : "the action had nothing to do";
}

interface FailureDetails {
  readonly outputs?: Record<string, string>;
  readonly message: string;
}

/**
 * Returns the message and outputs of an unsuccessful Run. Outputs that do not fit are mentioned in the message, but do not
 * change the reason.
 */
function failureDetails(
  run: Run,
  outputs: FailureDetails["outputs"],
  error: string | undefined,
  input: StepContext,
): FailureDetails {
  const { budget } = input;
  const { metadata, status } = run;
  const message = budget.fit(error ?? runMessage(run, input) ?? `Run ${metadata.name} ended as ${status?.phase}`);
  if (outputs === undefined) return { message };
  if (budget.takeOutputs(outputs)) return { outputs, message };
  return {
    message: `${message}; the outputs of Run ${metadata.name} would exceed the size limit of the WorkflowRun's status`,
  };
}

function runMessage(run: Run, { context, job }: StepContext): string | undefined {
  const workspace = workspaceOf(context, job);
  return messageOf(run, workspace.kind === "owned" ? workspace.object.status?.boundPod : undefined);
}

/** Whether the job tolerates this step's failure. */
function continuesOnError({ stepList, plan }: StepContext): boolean {
  return holds(plan.continueOnError, () => ownValues(stepList, plan));
}

/** Returns how many artifacts the job would have after adding a Run's artifacts. An existing name is replaced. */
function artifactCount(job: JobStatus, run: Run): number {
  const names = (run.status?.artifactRefs ?? []).map(({ name }) => name);
  return new Set([...Object.keys(job.artifacts ?? {}), ...names]).size;
}

/** A failed Run always has one of these reasons, unless its status was written manually. */
function failureOf(reason: string | undefined): Exclude<RunFailureReason, "Cancelled"> {
  return (reason ?? "AttemptLost") as Exclude<RunFailureReason, "Cancelled">;
}

function observeProgress(run: Run, input: StepContext, since: number) {
  const { phase, reason, startTime, attempt } = run.status ?? { phase: "Pending" };
  const message = runMessage(run, input);
  const waits = phase === "Pending" && reason !== undefined;
  if (!waits && !input.context.hasPassed(since + sightingDelayMs)) return undefined;
  return {
    startTime: startTime ?? run.metadata.creationTimestamp ?? timestamp(since),
    ...(attempt !== undefined && attempt > 1 && { attempt }),
    ...(waits ? { reason, ...(message === undefined ? {} : { message }) } : {}),
  };
}
