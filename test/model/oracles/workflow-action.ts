import type { Approval, ApprovalRequest } from "#machines/workflow-action/approval-rules.ts";
import type { WorkflowActionEvent } from "#machines/workflow-action/machine.ts";
import type { NeededArtifact } from "#machines/workflow-action/needed-artifacts.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { jsonEqual } from "#util/json.ts";
import { claims, common, field, finished, has, type Move, type Oracle, type Status } from "./oracle.ts";

const terminal = ["Succeeded", "Failed"];

const isAvailable = ({ deleted, produced, isOptional, hasReopenedInstances }: NeededArtifact): boolean =>
  deleted === 0 && (produced > 0 || isOptional || hasReopenedInstances);

function canContinue({ steps, call, ...job }: PartialJob, ignoreCleanup: boolean): boolean {
  if (job.hasChangedInputs || job.reopenedNeed || job.isWholeMatrixReopened || job.undoneBy) return false;
  if (job.hasMoved) return false;
  if ((job.cleanupJob || steps?.laterSteps.length) && (!ignoreCleanup || steps?.isGithubJob)) return false;
  if (steps?.attemptUse.finishedStep && steps.attemptUse.isUsedLater) return false;
  if (call) return call.hasResults && !call.passesRunAttempt;
  return steps?.workspace?.phase === "Bound" && !(steps.hasServices || steps.conditionalStep || steps.openSession);
}

function mayOpen({ request, approvers, deadline }: ApprovalRequest, approval: Approval): boolean {
  const { reviewed = [request], requester, createdAt, authors } = approval;
  if (!reviewed.includes(request)) return false;
  if (!approvers) return true;
  if (!requester || (deadline && createdAt && createdAt > deadline)) return false;
  if (approvers.excludeSubmitter && authors?.includes(requester.username) !== false) return false;

  const { users, groups } = approvers;
  const isInGroup = requester.groups?.some((group) => groups?.includes(group));
  return Boolean(!(users || groups) || users?.includes(requester.username) || isInGroup);
}

/** For each event, in priority order, the reason that the action gets, or false if the event is ignored. */
const reasons: { [E in WorkflowActionEvent as E["type"]]: (event: E) => string | false | undefined } = {
  TARGET_SEEN({ uid, wantedUid, deletionTimestamp, verb, hasArchive, isBound }) {
    if (hasArchive && ["Retry", "Skip"].includes(verb) && wantedUid && !isBound) return false;
    return !(uid && ["", uid].includes(wantedUid) && !deletionTimestamp) && "WorkflowNotFound";
  },
  ARCHIVE_UNAVAILABLE: () => "ArchiveUnavailable",
  ARCHIVE_SEEN({ isArchived, holder, now }) {
    if (!isArchived) return "WorkflowNotFound";
    if (!holder) return false;
    return (holder.deletedAt ? now >= holder.deletedAt + 10 * 60_000 : !holder.isPlaceholder) && "NameCollision";
  },
  REQUEST_SEEN({ verb, phase }) {
    if (["Retry", "Skip"].includes(verb)) return false;
    if (!["Suspend", "Resume", "Stop", "Terminate"].includes(verb)) return "UnsupportedAction";
    return terminal.includes(phase) && "WorkflowCompleted";
  },
  RETRY_REQUESTED({ parent, phase, selector, restartSuccessful, setsInputs, hasJobs, hasWorkflow }) {
    if (parent) return "NothingToRetry";
    if (!terminal.includes(phase)) return "WorkflowNotCompleted";
    const mayRun = phase === "Failed" || setsInputs || (selector && restartSuccessful);
    return !(hasJobs && hasWorkflow && mayRun) && "NothingToRetry";
  },
  SELECTOR_INVALID: () => "InvalidNodeFieldSelector",
  STOP_REQUESTED: ({ selector, matching }) => selector !== "" && !matching[0] && "NothingToStop",
  RESUME_REQUESTED: ({ selector, matching, suspended }) =>
    !(matching[0] || (suspended && !selector)) && "NothingToResume",
  APPROVERS_SEEN(event) {
    const opens = event.requests.map((request) => mayOpen(request, event));
    const isUseful = event.selector ? !opens.includes(false) : event.suspended || opens.includes(true);
    return !isUseful && "ApprovalDenied";
  },
  GATE_OUTPUTS_SEEN({ gates, supplied, freeBytes }) {
    const areValid = gates.every(
      ({ outputs }) =>
        supplied.every((name) => outputs.some((output) => output.name === name)) &&
        outputs.every(({ value, options }) => value !== undefined && (options ?? [value]).includes(value)),
    );
    return !(areValid && gates.reduce((sum, { bytes }) => sum + bytes, 0) <= freeBytes) && "InvalidOutputParameters";
  },
  INPUTS_INVALID: () => "InvalidInputs",
  RETRY_PLANNED({
    jobIds,
    changedInputs: [input],
    outputsUseChangedInputs,
    neededArtifacts,
    reusedArtifacts,
    partialJobs,
    ignoreCleanup,
    addedBytes,
    freeBytes,
  }) {
    if (!(jobIds[0] || (input && outputsUseChangedInputs))) return "NothingToRetry";
    if (!neededArtifacts.every(isAvailable)) return "ArtifactMissing";
    if (reusedArtifacts.some(({ state }) => state !== "Available")) return "ArtifactExpired";
    if (!partialJobs.every((job) => canContinue(job, ignoreCleanup))) return "CannotContinueJob";
    return input !== undefined && addedBytes > 0 && addedBytes > freeBytes && "InvalidInputs";
  },
  SKIP_PLANNED({
    parent,
    phase,
    hasJobs,
    hasWorkflow,
    selected,
    gates,
    outputs,
    freeBytes,
    neededArtifacts,
    reusedArtifacts,
  }) {
    if (parent) return "NothingToSkip";
    if (!terminal.includes(phase)) return "WorkflowNotCompleted";
    if (!(hasJobs && hasWorkflow && selected[0])) return "NothingToSkip";
    if (selected.some(({ job }) => selected.some(({ ancestors }) => ancestors.includes(job)))) return "CannotSkipJob";
    if (!gates.every((gate) => gate.isApproved && !gate.hasOutputs)) return "CannotSkipJob";

    const { id, gateGuardsValues, afterRepeat: after } = selected[0];
    if (gateGuardsValues && gates[0]) return "CannotSkipJob";
    if (after && (id.includes(".") || after.undoesJobs || after.conditionUsesOutputs || after.unguardedDependent))
      return "CannotSkipJob";

    const fits = outputs.characters <= outputs.maxCharacters && outputs.bytes <= freeBytes;
    if (!fits || !jsonEqual(outputs.names, selected[0].declaredOutputs)) return "InvalidOutputParameters";
    if (!neededArtifacts.every(isAvailable)) return "ArtifactMissing";
    return reusedArtifacts.some(({ state }) => state !== "Available") && "ArtifactExpired";
  },
  LATER_EVENTS_SEEN({ continuation, ignoreContinuation, possiblyUndone, ignoreCleanup }) {
    if (continuation && !ignoreContinuation) return "WorkflowContinued";
    return possiblyUndone.length > 0 && !ignoreCleanup && "CleanupHasRun";
  },
  TARGET_FOUND: () => undefined,
  RUN_RECREATED: () => undefined,
  RUN_REFUSED: () => "ChildRefused",
  APPLY: () => "ActionApplied",
  REFUSE: ({ reason }) => reason,
};

const reasonOf = (event: Move["event"]) => reasons[event.type as keyof typeof reasons](event as never);
const forEveryEvent = <T>(value: T) => Object.fromEntries(Object.keys(reasons).map((type) => [type, value]));

export const workflowActionOracle: Oracle = {
  terminal,
  handles: {
    Pending: {
      ...forEveryEvent((_: Status, event: Move["event"]) => reasonOf(event) !== false),
      ARCHIVE_UNAVAILABLE: (before) => !has(before, "reason"),
      TARGET_FOUND: (before) => !has(before, "targetUID"),
      RUN_RECREATED: (before) => !has(before, "resultingWorkflow"),
    },
  },
  leadsTo: {
    ...forEveryEvent(["Failed"]),
    ARCHIVE_UNAVAILABLE: ["stays"],
    TARGET_FOUND: ["stays"],
    RUN_RECREATED: ["stays"],
    APPLY: ["Succeeded"],
  },
  writersOf: () => ["controller"],
  check: (move) =>
    claims({
      ...common({ terminal }, move),
      ...finished({ terminal }, move, "Succeeded"),
      "a reason has a message": has(move.after, "message") === has(move.after, "reason"),
      "the resulting run is recorded once, and kept": jsonEqual(
        move.after.resultingWorkflow,
        move.event.type === "RUN_RECREATED"
          ? { name: field(move.event, "name"), uid: field(move.event, "uid") }
          : move.before.resultingWorkflow,
      ),
      "the target is recorded once, and kept":
        move.after.targetUID ===
        (move.event.type === "TARGET_FOUND" ? field(move.event, "uid") : move.before.targetUID),
      "a rejection keeps its causes":
        move.event.type !== "REFUSE" || jsonEqual(move.after.causes, field(move.event, "causes")),
      "the reason follows from the facts":
        move.after.reason === (move.event.type === "TARGET_FOUND" ? move.before.reason : reasonOf(move.event)),
    }),
};
