import type { Run } from "#api/kinds/run.ts";
import { isInstalling } from "#api/runs/spec.ts";
import { whyNeverFits } from "#api/runtimes/spec.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { StepEvent, stepMachine } from "#machines/step/machine.ts";
import { hasNamesLeft, type StepFields } from "#machines/step/status.ts";
import { noStepEnded } from "#machines/work/derive.ts";
import { timestamp } from "#util/time.ts";
import { keptFiles } from "#workflows/children/workspace.ts";
import { isCacheSave } from "#workflows/plan.ts";
import {
  observeMissing,
  observeRejection,
  observeTaken,
  ownedObject,
  type Requested,
  recordChildAfterMs,
} from "../children/observe.ts";
import { budgetOf, type JobContext } from "../job/context.ts";
import { hasWithdrawnRun, isOnUnreadyPod, replacingWorkspace, withdrawnRunOf } from "../job/unready-pod.ts";
import { isMoving, whyFilesLost, whyReplaced, workspaceOf } from "../job/workspace.ts";
import { firstSeen, ifOwned } from "../run/context.ts";
import { buildRun, runNameOf } from "./build-run.ts";
import { observeCancel } from "./cleanup.ts";
import { type StepContext, storedStep } from "./context.ts";
import { observeResult, runMessage } from "./observe-result.ts";
import { continuedAtStart, observeStart } from "./observe-start.ts";
import { failingTransfer, moving } from "./waiting.ts";

/** The observers of a step that is one child Run. */
export const stepObservers: Observers<typeof stepMachine, StepContext> = {
  TURN_SEEN: observeStart,
  CANNOT_START(context) {
    const built = plannedRun(context);
    // A missing Runtime may still be created. The workspace reports that it is waiting for the Runtime.
    if (built?.ok !== false || built.reason === "RuntimeNotFound") return undefined;

    return { reason: built.reason, message: built.message, ...continuedAtStart(context), now: context.now };
  },
  DUE(context) {
    const built = plannedRun(context);
    return built?.ok ? { runName: built.run.metadata.name, now: context.now } : undefined;
  },
  CHILD_SUCCEEDED: (context, status) => resultOf(context, status, "CHILD_SUCCEEDED"),
  CHILD_FAILED: (context, status) => resultOf(context, status, "CHILD_FAILED"),
  CHILD_CANCELLED: (context, status) => resultOf(context, status, "CHILD_CANCELLED"),
  CHILD_SKIPPED: (context, status) => resultOf(context, status, "CHILD_SKIPPED"),
  NAME_TAKEN(context, status) {
    const taken = observeTaken(context, "Run", requested(context, status));
    return taken && { ...taken, runName: nextName(context, status) };
  },
  CANCEL(context, status) {
    const child = requested(context, status);
    // If someone else has cancelled the Run, the step must report that decision, so that no `retry` overrides it.
    return child && ownedObject(child)?.spec.termination === undefined ? observeCancel(context) : undefined;
  },
  TERMINATION_MISSING(context, status) {
    const run = ownedObject(requested(context, status));
    return run && run.spec.termination === undefined ? {} : undefined;
  },
  CHILD_REFUSED: (context, status) => observeRejection(context, requested(context, status)),
  WORKSPACE_LOST(context, status) {
    const loss =
      lossBetweenAttempts(context, status) ?? (hasUsedFiles(context) ? lossBeforeClaim(context, status) : undefined);
    return loss && { ...loss, ...(isCacheSave(context.step) && { continued: true }) };
  },
  EMPTY_WORKSPACE_LOST(context, status) {
    if (requested(context, status) && hasWithdrawnRun(context, status))
      return { message: replacingWorkspace.message, runName: nextName(context, status), now: context.now };

    // A new Run is useless unless the job gets a new workspace.
    if (!ownedObject(requested(context, status)) || hasUsedFiles(context) || !hasNamesLeft(context.jobStatus))
      return undefined;

    const workspace = workspaceOf(context);
    const message = workspace.kind === "owned" ? whyReplaced(context, workspace) : lostFiles(context);
    return message !== undefined && isUnclaimed(context, status)
      ? { message, runName: nextName(context, status), now: context.now }
      : undefined;
  },
  CHILD_MISSING: (context, status) => observeMissing(context, requested(context, status)),
  CHILD_SEEN(context, status) {
    const run = ownedObject(requested(context, status));
    return run && !lossBeforeClaim(context, status) ? observeProgress(context, run, status) : undefined;
  },
};

/** Looks up the step's Run. A Run that was requested or renamed in this reconcile cannot exist yet. */
function requested(context: StepContext, { runName: name }: StepFields): Requested<Run> | undefined {
  if (name === undefined || storedStep(context)?.runName !== name) return undefined;
  return { name, found: context.runs.get(name) ?? { kind: "absent" } };
}

/** Builds the step's Run. Returns undefined if the files are lost, which the job handles. */
const plannedRun = (context: StepContext) => (lostFiles(context) === undefined ? buildRun(context) : undefined);

const nextName = (context: StepContext, { collision = 0 }: StepFields): string => runNameOf(context, collision + 1);

const hasUsedFiles = ({ jobStatus }: JobContext): boolean =>
  jobStatus.savedFiles !== undefined || !noStepEnded(jobStatus.steps ?? []);

function resultOf<Type extends StepEvent["type"]>(context: StepContext, status: StepFields, type: Type) {
  const run = ownedObject(requested(context, status));
  const result = run && observeResult(context, run);
  return result?.type === type ? (result as Extract<StepEvent, { type: Type }>) : undefined;
}

/**
 * Returns why a step's files are unavailable, or undefined if they exist or have yet to be created. A workspace that a
 * step has used comes back only if it was saved. Before first use, a missing workspace is created.
 */
function lostFiles(context: JobContext): string | undefined {
  const workspace = workspaceOf(context);
  return !hasUsedFiles(context) && workspace.kind === "absent" ? undefined : whyFilesLost(context);
}

/** Whether no attempt of the Run has started, and none can start in its current phase. */
export const neverClaimed = (run: Run): boolean =>
  (run.status?.attempt ?? 0) === 0 && (run.status?.phase ?? "Pending") === "Pending";

function isUnclaimed(context: StepContext, status: StepFields): boolean {
  const child = requested(context, status);
  const run = ownedObject(child);
  return run ? neverClaimed(run) : child !== undefined && status.startTime === undefined;
}

/** Reports files that were lost before the step's Run was created or claimed. */
function lossBeforeClaim(context: StepContext, status: StepFields) {
  const message = isUnclaimed(context, status) ? lostFiles(context) : undefined;
  return message === undefined ? undefined : { message, now: context.now };
}

/** Reports files that were lost after an attempt had used them. The scheduler would keep the Run pending forever. */
function lossBetweenAttempts(context: StepContext, status: StepFields) {
  const run = ownedObject(requested(context, status));
  if (run?.status?.phase !== "Pending" || neverClaimed(run)) return undefined;

  const message = whyFilesLost(context);
  return message === undefined ? undefined : { message, now: context.now };
}

function leavesUnreadyPod(context: StepContext, run: Run, status: StepFields): boolean {
  if (!neverClaimed(run) || run.spec.termination !== undefined) return false;
  // The deletion of the Run may be on its way, so the decision holds even if the Pod is ready again.
  if (withdrawnRunOf(status) !== undefined) return true;

  // A user may have changed the files of a workspace that a Retry has kept.
  const { jobStatus } = context;
  if (hasUsedFiles(context) || keptFiles(jobStatus) !== undefined) return false;

  const canBeReplaced = jobStatus.phase === "Running" && [jobStatus, status].every(hasNamesLeft);
  return canBeReplaced && isOnUnreadyPod(ifOwned(workspaceOf(context)));
}

function observeProgress(context: StepContext, run: Run, status: StepFields) {
  const since = firstSeen(context, run);
  const { phase, reason, startTime, attempt } = run.status ?? { phase: "Pending" };
  const message = runMessage(context, run);
  const waits = phase === "Pending" && reason !== undefined;
  if (!waits && !context.hasPassed(since + recordChildAfterMs)) return undefined;

  const neverFitsReason = waits ? whyNeverFits(run.spec, context.runtimeOf(run.spec.runtime)) : undefined;
  const failing = waits ? failingTransfer(ifOwned(workspaceOf(context))) : undefined;
  return {
    startTime: startTime ?? run.metadata.creationTimestamp ?? timestamp(since),
    ...(startTime !== undefined && context.jobStatus.queuedSince !== undefined && { hasLeftQueue: true }),
    ...(attempt !== undefined && attempt > 1 && { attempt }),
    ...((waits || isInstalling(run.status)) && reason !== undefined
      ? { reason, ...(message === undefined ? {} : { message }) }
      : {}),
    // The scheduler only sees a workspace that is lost or missing.
    ...(waits && isMoving(context) && { reason: "WorkspaceInTransfer", message: moving }),
    ...(failing !== undefined && { reason: "WorkspaceInTransfer", message: budgetOf(context).clip(failing) }),
    ...(neverFitsReason !== undefined && { reason: "RequestTooLarge", message: neverFitsReason }),
    ...(leavesUnreadyPod(context, run, status) && replacingWorkspace),
  };
}
