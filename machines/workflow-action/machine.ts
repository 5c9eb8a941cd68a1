import { setup } from "xstate";
import { isWorkflowActionVerb, reopensRun, WorkflowActionStatus } from "#api/kinds/workflow-action.ts";
import type { Cause } from "#api/status/causes.ts";
import { setCondition } from "#api/status/conditions.ts";
import type { Reason } from "#api/status/reasons.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { timestamp } from "#util/time.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { clip } from "../lib/text.ts";
import { write } from "../lib/write.ts";
import { type Approvals, findDenial, whyDenied } from "./approval-rules.ts";
import { findContinuation, findUndoneWork, type LaterEvents } from "./earlier-work.ts";
import { findExpiredArtifact, type ReusedArtifacts } from "./expired-artifacts.ts";
import * as facts from "./facts.ts";
import { findOutputsProblem, type GateOutputs } from "./gate-outputs.ts";
import { findMissingArtifact, type NeededArtifacts } from "./needed-artifacts.ts";
import * as partial from "./partial-jobs.ts";
import * as skip from "./skip-rules.ts";

/** The reasons why a WorkflowAction is rejected. */
export const actionFailureReasons = [
  "WorkflowNotFound",
  "WorkflowCompleted",
  "WorkflowNotCompleted",
  "NothingToResume",
  "ApprovalDenied",
  "NothingToStop",
  "NothingToRetry",
  "NothingToSkip",
  "CannotSkipJob",
  "InvalidNodeFieldSelector",
  "InvalidOutputParameters",
  "InvalidInputs",
  "UnsupportedAction",
  "ArtifactMissing",
  "ArtifactExpired",
  "CannotContinueJob",
  "WorkflowContinued",
  "CleanupHasRun",
  "NameCollision",
  "ChildRefused",
] as const satisfies readonly Reason[];
export type ActionFailureReason = (typeof actionFailureReasons)[number];

/** The workflow controller sends every event. `now` is milliseconds since the epoch. */
export type WorkflowActionEvent =
  /** The result of looking up spec.workflowRef. */
  | ({ type: "TARGET_SEEN" } & facts.Target)
  /** The action names its run without a UID, and is about to be processed for the run with this UID. */
  | { type: "TARGET_FOUND"; uid: string; now: number }
  /** The archive did not respond. */
  | { type: "ARCHIVE_UNAVAILABLE"; now: number }
  /** The result of looking up spec.workflowRef in the archive. */
  | ({ type: "ARCHIVE_SEEN" } & facts.Archived)
  /** The requested action, and the phase of the run. */
  | ({ type: "REQUEST_SEEN" } & facts.Request)
  /** The options of a Retry, and what remains of the run's last attempt. */
  | ({ type: "RETRY_REQUESTED" } & facts.RetryRequest)
  /** The nodeFieldSelector cannot be parsed. */
  | { type: "SELECTOR_INVALID"; message: string; now: number }
  /** The gates that a Stop selects. */
  | ({ type: "STOP_REQUESTED" } & facts.Gates)
  /** The gates that a Resume selects, and whether the run is suspended. */
  | ({ type: "RESUME_REQUESTED" } & facts.Resume)
  /** The user of a Resume, and the approvers of the gates that it matches. */
  | ({ type: "APPROVERS_SEEN" } & Approvals)
  /** The outputs that a Resume would give its gates. */
  | ({ type: "GATE_OUTPUTS_SEEN" } & GateOutputs)
  /** The Workflow cannot use the inputs of a Retry. */
  | { type: "INPUTS_INVALID"; message: string; now: number }
  /** The jobs that a Retry would run again. */
  | ({ type: "RETRY_PLANNED" } & facts.Retry)
  /** The jobs that a Skip selects, with their gates and outputs. */
  | ({ type: "SKIP_PLANNED" } & skip.Skip)
  /** The later run and the cleanup jobs that have run since the work that a Retry or a Skip builds on. */
  | ({ type: "LATER_EVENTS_SEEN" } & LaterEvents)
  /** The archived run exists in the cluster again, with this UID. */
  | { type: "RUN_RECREATED"; name: string; uid: string; now: number }
  /** The API server rejected the archived run or one of its children. */
  | { type: "RUN_REFUSED"; message: string; now: number }
  /** The requested change to the WorkflowRun is stored. */
  | { type: "APPLY"; message: string; now: number }
  /** One of the events above rejected the request, and the controller recorded that result. */
  | { type: "REFUSE"; reason: ActionFailureReason; message: string; causes?: Cause[]; now: number };

/** A WorkflowAction's status without its phase. */
type ActionFields = Omit<WorkflowActionStatus, "phase">;

function ended(
  fields: ActionFields,
  end: { status: "True" | "False"; reason: Reason; message: string; causes?: Cause[]; now: number },
): ActionFields {
  const message = clip(end.message);
  const { status, reason, now } = end;
  const first = setCondition(fields.conditions, { type: "Succeeded", status, reason, message }, now);
  const conditions = [...setCondition(first, { type: "Finished", status: "True", reason, message }, now)];
  return {
    ...fields,
    reason,
    message,
    ...(end.causes && { causes: end.causes }),
    completionTime: timestamp(now),
    conditions,
  };
}

function waitForArchive(fields: ActionFields): ActionFields {
  // The database's error can name hosts and users, so only the controller's log has it.
  return {
    ...fields,
    reason: "ArchiveUnavailable",
    message: "the archive is unavailable; the controller keeps trying",
  };
}

function recordRun(
  { reason: _reason, message: _message, ...fields }: ActionFields,
  { name, uid }: { name: string; uid: string },
): ActionFields {
  return { ...fields, resultingWorkflow: { name, uid } };
}

const recordTarget = (fields: ActionFields, { uid }: { uid: string }): ActionFields => ({ ...fields, targetUID: uid });

/** Creates the action of a transition that rejects the request. */
function reject<Facts extends { readonly now: number }>(
  reason: ActionFailureReason,
  explain: (event: Facts) => string | { message: string; causes?: Cause[] } | undefined,
) {
  return write((fields: ActionFields, event: Facts) => {
    const explanation = explain(event) ?? "";
    return ended(fields, {
      status: "False",
      reason,
      ...(typeof explanation === "string" ? { message: explanation } : explanation),
      now: event.now,
    });
  });
}

/** The lifecycle of a WorkflowAction, which is a request that is processed once. */
export const workflowActionMachine = setup({
  types: {} as StoredTypes<ActionFields, WorkflowActionEvent>,
  guards: {
    /**
     * No run has that name, the run has a different UID, or the run is being deleted. A Retry or a Skip with a UID
     * looks in the archive instead.
     */
    runNotFound: (_, target: facts.Target) => facts.whyNotFound(target) !== undefined && !facts.mayBeArchived(target),
    /** The action has not recorded the UID of its run. */
    noTargetRecorded: ({ context }) => context.status.targetUID === undefined,
    /** The status does not report the outage yet. */
    outageIsNew: ({ context }) => context.status.reason !== "ArchiveUnavailable",
    /** The namespace's archive has no run with that name and UID. */
    runNotArchived: (_, { isArchived }: facts.Archived) => !isArchived,
    /** A run in the cluster has the name, and is not about to disappear. */
    nameIsTaken: (_, archived: facts.Archived) => facts.whyNameTaken(archived) !== undefined,
    /** The action has not recorded a resulting run. */
    noRunRecorded: ({ context }) => context.status.resultingWorkflow === undefined,
    /** This release does not implement spec.action. */
    actionIsUnknown: (_, { verb }: facts.Request) => !isWorkflowActionVerb(verb),
    /** The run has ended, and the action is not a Retry or a Skip. */
    runEndedAndStaysClosed: (_, { verb, phase }: facts.Request) => !reopensRun(verb) && hasEnded(phase),
    /** A job of another run started this run. */
    runIsNested: (_, { parent }: facts.LastAttempt) => parent !== undefined,
    /** The run has neither succeeded nor failed. */
    runHasNotEnded: (_, { phase }: facts.LastAttempt) => !hasEnded(phase),
    /** The run succeeded, and the Retry sets neither an input, nor both restartSuccessful and a selector. */
    succeededAndNoRestart: (_, { phase, setsInputs, restartSuccessful, selector }: facts.RetryRequest) =>
      phase === "Succeeded" && !setsInputs && !(restartSuccessful && selector !== ""),
    /** The run never started, or the saved copy of its Workflow was deleted. */
    runHasNoJobGraph: (_, { hasJobs, hasWorkflow }: facts.LastAttempt) => !hasJobs || !hasWorkflow,
    /** The request has a selector, which matches no waiting gate. */
    selectorMatchesNoGate: (_, { selector, matching }: facts.Gates) => selector !== "" && matching.length === 0,
    /** The run is not suspended, and no gate is waiting. */
    nothingIsSuspended: (_, { suspended, waiting }: facts.Resume) => !suspended && waiting.length === 0,
    /**
     * The user may not approve a matching gate, or the approval is late or for another request. Also, the Resume has a
     * selector, or it would neither continue the run nor open another gate.
     */
    needsDeniedGate: (_, approvals: Approvals) => {
      const { requests, selector, suspended } = approvals;
      const denied = requests.filter((request) => whyDenied(request, approvals) !== undefined);
      return denied.length > 0 && (selector !== "" || (!suspended && denied.length === requests.length));
    },
    /** An output is missing, undeclared, not one of its options, or too large for the run's status. */
    anOutputIsInvalid: (_, outputs: GateOutputs) => findOutputsProblem(outputs) !== undefined,
    /** No job would run, and no output of the run uses a changed input. */
    nothingWouldRerun: (_, { jobIds, changedInputs, outputsUseChangedInputs }: facts.Retry) =>
      jobIds.length === 0 && !(changedInputs.length > 0 && outputsUseChangedInputs),
    /** A job that would run needs an artifact that no longer exists, or was never produced. */
    anArtifactIsMissing: (_, needed: NeededArtifacts) => findMissingArtifact(needed) !== undefined,
    /** A job that would run may download an artifact of kept work that has expired, or that a user has deleted. */
    anArtifactHasExpired: (_, reused: ReusedArtifacts) => findExpiredArtifact(reused) !== undefined,
    /**
     * With `fromFailedStep`, an input changes, or both the finished and the remaining work of a job use the attempt
     * number.
     */
    aValueWouldChange: (_, retry: facts.Retry) => partial.findChangedValue(retry) !== undefined,
    /** With `fromFailedStep`, a job was undone, or its dependency or its whole matrix runs again. */
    keptWorkIsOutdated: (_, retry: facts.Retry) => partial.findOutdatedWork(retry) !== undefined,
    /**
     * With `fromFailedStep`, a step has run after the failed step. `ignoreCleanup` overrides this rule, except in a
     * GitHub job.
     */
    aCleanupStepHasRun: (_, retry: facts.Retry) => partial.findCleanupStep(retry) !== undefined,
    /**
     * With `fromFailedStep` and without `ignoreCleanup`, a cleanup job that has no `undoes` has run after the failed
     * job.
     */
    aCleanupJobHasRun: (_, retry: facts.Retry) => partial.findCleanupJob(retry) !== undefined,
    /** With `fromFailedStep`, a job was stopped or timed out, and its last finished step has a status function. */
    aConditionIsUncertain: (_, retry: facts.Retry) => partial.findUncertainCondition(retry) !== undefined,
    /** With `fromFailedStep`, a job has lost its workspace, its services or its child run. */
    keptWorkIsLost: (_, retry: facts.Retry) => partial.findLostWork(retry) !== undefined,
    /** With `fromFailedStep`, a session is open in the workspace in which a job would continue. */
    aSessionIsOpen: (_, retry: facts.Retry) => partial.findOpenSession(retry) !== undefined,
    /** The Skip selects no job that failed or was stopped. */
    noFailedJobSelected: (_, { selected }: skip.Skip) => selected.length === 0,
    /** A selected job needs another selected job, directly or indirectly. */
    selectsADependent: (_, request: skip.Skip) => skip.findSelectedDependent(request) !== undefined,
    /**
     * A selected job, or a failed job before it, has a gate that was not approved or that has outputs, at any depth.
     */
    wouldPassAGate: (_, request: skip.Skip) => skip.findBlockingGate(request) !== undefined,
    /** A selected job has an approved gate, and a later job would use the supplied values. */
    valuesAreNotApproved: (_, request: skip.Skip) => skip.findUnapprovedValues(request) !== undefined,
    /**
     * A selected job fetches the source. Or an earlier job runs again, and a selected job is a matrix instance, has
     * `undoes`, or would hide the new result from later jobs.
     */
    aSelectedJobMustRun: (_, request: skip.Skip) => skip.findJobThatMustRun(request) !== undefined,
    /** A supplied output is undeclared or too large, or a job that is not a matrix instance lacks an output. */
    aJobOutputIsInvalid: (_, request: skip.Skip) => skip.findInvalidOutput(request) !== undefined,
    /** A run with `spec.reuse` has continued the run, and the action does not set `ignoreContinuation`. */
    runWasContinued: (_, later: LaterEvents) => findContinuation(later) !== undefined,
    /**
     * The next attempt needs kept work after which a cleanup job without `undoes` has run, and the action does not set
     * `ignoreCleanup`.
     */
    keptWorkMayBeUndone: (_, later: LaterEvents) => findUndoneWork(later) !== undefined,
    /** Changed inputs would make the run's status grow beyond its limit. */
    inputsAreTooLarge: (_, { changedInputs, addedBytes, freeBytes }: facts.Retry) =>
      changedInputs.length > 0 && addedBytes > Math.max(freeBytes, 0),
  },
}).createMachine({
  id: "workflow-action",
  description: "A WorkflowAction is a request to the workflow controller, which processes it once.",
  context: { status: {} },
  initial: "Pending",
  states: {
    Pending: {
      description:
        "The workflow controller has not processed the WorkflowAction yet. This phase lasts for only one reconcile, unless a Retry needs the archive.",
      on: {
        TARGET_SEEN: {
          guard: { type: "runNotFound", params: ({ event }) => event },
          target: "Failed",
          actions: reject("WorkflowNotFound", facts.whyNotFound),
          description: "The WorkflowRun does not exist.",
          meta: { writer: "controller", reason: "WorkflowNotFound" },
        },
        TARGET_FOUND: {
          guard: "noTargetRecorded",
          actions: write(recordTarget),
          description:
            "The action is bound to the run. After this write, an earlier rejection that is still on its way cannot be stored.",
          meta: { writer: "controller" },
        },
        ARCHIVE_UNAVAILABLE: {
          guard: "outageIsNew",
          actions: write(waitForArchive),
          description: "The archive is unavailable, so the controller tries again with backoff.",
          meta: { writer: "controller", reason: "ArchiveUnavailable" },
        },
        ARCHIVE_SEEN: [
          {
            guard: { type: "runNotArchived", params: ({ event }) => event },
            target: "Failed",
            actions: reject("WorkflowNotFound", facts.notArchived),
            description: "The WorkflowRun is not in the archive either.",
            meta: { writer: "controller", reason: "WorkflowNotFound" },
          },
          {
            guard: { type: "nameIsTaken", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NameCollision", facts.whyNameTaken),
            description: "The archived run cannot be recreated, because its name is in use.",
            meta: { writer: "controller", reason: "NameCollision" },
          },
        ],
        REQUEST_SEEN: [
          {
            guard: { type: "actionIsUnknown", params: ({ event }) => event },
            target: "Failed",
            actions: reject("UnsupportedAction", facts.unknownAction),
            description: "The controller does not support the action.",
            meta: { writer: "controller", reason: "UnsupportedAction" },
          },
          {
            guard: { type: "runEndedAndStaysClosed", params: ({ event }) => event },
            target: "Failed",
            actions: reject("WorkflowCompleted", facts.runEnded),
            description: "Only a Retry or a Skip applies to a run that has ended.",
            meta: { writer: "controller", reason: "WorkflowCompleted" },
          },
        ],
        RETRY_REQUESTED: [
          {
            guard: { type: "runIsNested", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToRetry", facts.nested),
            description: "A nested run is retried through its parent.",
            meta: { writer: "controller", reason: "NothingToRetry" },
          },
          {
            guard: { type: "runHasNotEnded", params: ({ event }) => event },
            target: "Failed",
            actions: reject("WorkflowNotCompleted", facts.notEnded),
            description: "Only a run that has ended can be retried.",
            meta: { writer: "controller", reason: "WorkflowNotCompleted" },
          },
          {
            guard: { type: "succeededAndNoRestart", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToRetry", facts.succeeded),
            description: "The run succeeded, and the Retry sets no input and selects no successful job.",
            meta: { writer: "controller", reason: "NothingToRetry" },
          },
          {
            guard: { type: "runHasNoJobGraph", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToRetry", facts.noGraph),
            description: "The jobs of the run are not known.",
            meta: { writer: "controller", reason: "NothingToRetry" },
          },
        ],
        SELECTOR_INVALID: {
          target: "Failed",
          actions: write(ended, { status: "False", reason: "InvalidNodeFieldSelector" }),
          description: "The nodeFieldSelector cannot be parsed.",
          meta: { writer: "controller", reason: "InvalidNodeFieldSelector" },
        },
        STOP_REQUESTED: {
          guard: { type: "selectorMatchesNoGate", params: ({ event }) => event },
          target: "Failed",
          actions: reject("NothingToStop", facts.noGate),
          description: "The selector matches no gate to stop.",
          meta: { writer: "controller", reason: "NothingToStop" },
        },
        RESUME_REQUESTED: [
          {
            guard: { type: "selectorMatchesNoGate", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToResume", facts.noGateToResume),
            description: "The selector matches no gate to resume.",
            meta: { writer: "controller", reason: "NothingToResume" },
          },
          {
            guard: { type: "nothingIsSuspended", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToResume", facts.notSuspended),
            description: "Neither the run nor a gate is waiting for a Resume.",
            meta: { writer: "controller", reason: "NothingToResume" },
          },
        ],
        APPROVERS_SEEN: {
          guard: { type: "needsDeniedGate", params: ({ event }) => event },
          target: "Failed",
          actions: reject<Approvals>("ApprovalDenied", findDenial),
          description: "The user may not approve the gate, so no gate opens.",
          meta: { writer: "controller", reason: "ApprovalDenied" },
        },
        GATE_OUTPUTS_SEEN: {
          guard: { type: "anOutputIsInvalid", params: ({ event }) => event },
          target: "Failed",
          actions: reject("InvalidOutputParameters", findOutputsProblem),
          description: "A gate cannot accept its outputs, so no gate opens.",
          meta: { writer: "controller", reason: "InvalidOutputParameters" },
        },
        INPUTS_INVALID: {
          target: "Failed",
          actions: write(ended, { status: "False", reason: "InvalidInputs" }),
          description: "The Workflow cannot use the inputs of the Retry.",
          meta: { writer: "controller", reason: "InvalidInputs" },
        },
        RETRY_PLANNED: [
          {
            guard: { type: "nothingWouldRerun", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToRetry", facts.noJob),
            description: "Another attempt would change nothing.",
            meta: { writer: "controller", reason: "NothingToRetry" },
          },
          {
            guard: { type: "anArtifactIsMissing", params: ({ event }) => event },
            target: "Failed",
            actions: reject("ArtifactMissing", findMissingArtifact),
            description: "A job cannot run again without an artifact.",
            meta: { writer: "controller", reason: "ArtifactMissing" },
          },
          {
            guard: { type: "anArtifactHasExpired", params: ({ event }) => event },
            target: "Failed",
            actions: reject("ArtifactExpired", findExpiredArtifact),
            description: "The producer of an expired artifact must run again too.",
            meta: { writer: "controller", reason: "ArtifactExpired" },
          },
          {
            guard: { type: "aValueWouldChange", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findChangedValue),
            description: "The finished steps of a job saw other values than its remaining steps would.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "keptWorkIsOutdated", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findOutdatedWork),
            description: "Other jobs make the finished steps of a job outdated.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "aCleanupStepHasRun", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findCleanupStep),
            description: "A cleanup step may have undone the finished steps of its job.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "aCleanupJobHasRun", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findCleanupJob),
            description: "A cleanup job may have undone the finished steps of a job.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "aConditionIsUncertain", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findUncertainCondition),
            description: "A stop may have changed which steps of a job ran.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "keptWorkIsLost", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findLostWork),
            description: "The results of the finished steps no longer exist.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "aSessionIsOpen", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotContinueJob", partial.findOpenSession),
            description: "Someone may still be changing the files of a job.",
            meta: { writer: "controller", reason: "CannotContinueJob" },
          },
          {
            guard: { type: "inputsAreTooLarge", params: ({ event }) => event },
            target: "Failed",
            actions: reject("InvalidInputs", facts.tooLarge),
            description: "The new inputs do not fit in the run's status.",
            meta: { writer: "controller", reason: "InvalidInputs" },
          },
        ],
        SKIP_PLANNED: [
          {
            guard: { type: "runIsNested", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToSkip", facts.nestedSkip),
            description: "Only the jobs of a top-level run can be skipped.",
            meta: { writer: "controller", reason: "NothingToSkip" },
          },
          {
            guard: { type: "runHasNotEnded", params: ({ event }) => event },
            target: "Failed",
            actions: reject("WorkflowNotCompleted", facts.notEnded),
            description: "A job can be skipped only after its run has ended.",
            meta: { writer: "controller", reason: "WorkflowNotCompleted" },
          },
          {
            guard: { type: "runHasNoJobGraph", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToSkip", facts.noGraph),
            description: "The jobs of the run are not known, so none can be skipped.",
            meta: { writer: "controller", reason: "NothingToSkip" },
          },
          {
            guard: { type: "noFailedJobSelected", params: ({ event }) => event },
            target: "Failed",
            actions: reject("NothingToSkip", facts.noFailedJob),
            description: "The selector matches no job to skip.",
            meta: { writer: "controller", reason: "NothingToSkip" },
          },
          {
            guard: { type: "selectsADependent", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotSkipJob", skip.findSelectedDependent),
            description: "The dependents of a skipped job must run again.",
            meta: { writer: "controller", reason: "CannotSkipJob" },
          },
          {
            guard: { type: "wouldPassAGate", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotSkipJob", skip.findBlockingGate),
            description: "A Skip never replaces an approval.",
            meta: { writer: "controller", reason: "CannotSkipJob" },
          },
          {
            guard: { type: "valuesAreNotApproved", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotSkipJob", skip.findUnapprovedValues),
            description: "The gate of a skipped job cannot ask about the supplied values.",
            meta: { writer: "controller", reason: "CannotSkipJob" },
          },
          {
            guard: { type: "aSelectedJobMustRun", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CannotSkipJob", skip.findJobThatMustRun),
            description: "A job cannot stay skipped while an earlier job runs again.",
            meta: { writer: "controller", reason: "CannotSkipJob" },
          },
          {
            guard: { type: "aJobOutputIsInvalid", params: ({ event }) => event },
            target: "Failed",
            actions: reject("InvalidOutputParameters", skip.findInvalidOutput),
            description: "A job cannot accept the supplied outputs.",
            meta: { writer: "controller", reason: "InvalidOutputParameters" },
          },
          {
            guard: { type: "anArtifactIsMissing", params: ({ event }) => event },
            target: "Failed",
            actions: reject("ArtifactMissing", findMissingArtifact),
            description: "A dependent job cannot run without an artifact.",
            meta: { writer: "controller", reason: "ArtifactMissing" },
          },
          {
            guard: { type: "anArtifactHasExpired", params: ({ event }) => event },
            target: "Failed",
            actions: reject("ArtifactExpired", findExpiredArtifact),
            description: "A dependent job cannot run with an expired artifact.",
            meta: { writer: "controller", reason: "ArtifactExpired" },
          },
        ],
        LATER_EVENTS_SEEN: [
          {
            guard: { type: "runWasContinued", params: ({ event }) => event },
            target: "Failed",
            actions: reject("WorkflowContinued", findContinuation),
            description: "Another attempt could overwrite the results of the later run with those of the old code.",
            meta: { writer: "controller", reason: "WorkflowContinued" },
          },
          {
            guard: { type: "keptWorkMayBeUndone", params: ({ event }) => event },
            target: "Failed",
            actions: reject("CleanupHasRun", findUndoneWork),
            description: "Only the user knows whether a cleanup job has undone the work that would be kept.",
            meta: { writer: "controller", reason: "CleanupHasRun" },
          },
        ],
        RUN_RECREATED: {
          guard: "noRunRecorded",
          actions: write(recordRun),
          description:
            "The controller has recreated the archived run. The action now targets that run, and never creates another.",
          meta: { writer: "controller" },
        },
        RUN_REFUSED: {
          target: "Failed",
          actions: write(ended, { status: "False", reason: "ChildRefused" }),
          description: "The API server does not accept the archived run, for example because of a quota.",
          meta: { writer: "controller", reason: "ChildRefused" },
        },
        APPLY: {
          target: "Succeeded",
          actions: write(ended, { status: "True", reason: "ActionApplied" }),
          description:
            "No earlier event rejected the request, so the controller applied it and stored the WorkflowRun.",
          meta: { writer: "controller", reason: "ActionApplied" },
        },
        REFUSE: {
          target: "Failed",
          actions: write(ended, { status: "False" }),
          description:
            "The controller publishes a rejection that an earlier event decided. A recorded result is never decided again.",
          meta: { writer: "controller", reason: actionFailureReasons },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "The WorkflowRun is in the requested state." },
    Failed: {
      tags: ["terminal"],
      description: "The request was rejected. The reason explains why, and the message suggests what to do instead.",
    },
  },
});

/** Converts between the statechart's state and the stored status. A WorkflowAction without a status is new. */
export const { restore: restoreWorkflowAction, toStatus: workflowActionStatus } = stored(
  workflowActionMachine,
  WorkflowActionStatus,
  { phase: "Pending" },
);
