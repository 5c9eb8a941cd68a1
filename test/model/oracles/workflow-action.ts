import type { WorkflowActionEvent } from "#machines/workflow-action/machine.ts";
import { jsonEqual } from "#util/json.ts";
import { claims, common, field, finished, has, type Move, type Oracle, type Status } from "./oracle.ts";

const terminal = ["Succeeded", "Failed"];

/** For each event, in priority order, the reason that the action gets, or false if the event is ignored. */
const reasons: { [E in WorkflowActionEvent as E["type"]]: (event: E) => string | false | undefined } = {
  TARGET_SEEN({ uid, wantedUid, deletionTimestamp, verb, hasArchive, hasRecreated }) {
    if (hasArchive && ["Retry", "Skip"].includes(verb) && wantedUid && !hasRecreated) return false;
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
  RETRY_REQUESTED({ parent, phase, selector, restartSuccessful, hasJobs, hasWorkflow }) {
    if (parent) return "NothingToRetry";
    if (!terminal.includes(phase)) return "WorkflowNotCompleted";
    return !(hasJobs && hasWorkflow && (phase === "Failed" || (selector && restartSuccessful))) && "NothingToRetry";
  },
  SELECTOR_INVALID: () => "InvalidNodeFieldSelector",
  STOP_REQUESTED: ({ selector, matching }) => selector !== "" && !matching[0] && "NothingToStop",
  RESUME_REQUESTED: ({ selector, matching, suspended }) =>
    !(matching[0] || (suspended && !selector)) && "NothingToResume",
  APPROVAL_DENIED: ({ selector, suspended, approvable }) =>
    !(!selector && (suspended || approvable > 0)) && "ApprovalDenied",
  GATE_OUTPUTS_SEEN: ({ gates, freeBytes }) =>
    gates.reduce((sum, gate) => sum + ("bytes" in gate ? gate.bytes : Number.POSITIVE_INFINITY), 0) > freeBytes &&
    "InvalidOutputParameters",
  INPUTS_INVALID: () => "InvalidInputs",
  RETRY_PLANNED({
    jobIds,
    changedInputs: [input],
    outputsUseChangedInputs,
    missingArtifact,
    cannotContinue,
    addedBytes,
    freeBytes,
  }) {
    if (!(jobIds[0] || (input && outputsUseChangedInputs))) return "NothingToRetry";
    if (missingArtifact) return "ArtifactMissing";
    if (cannotContinue) return "CannotContinueJob";
    return input !== undefined && addedBytes > 0 && addedBytes > freeBytes && "InvalidInputs";
  },
  SKIP_PLANNED({ parent, phase, hasJobs, hasWorkflow, jobIds, dependent, gate, invalidOutputs, missingArtifact }) {
    if (parent) return "NothingToSkip";
    if (!terminal.includes(phase)) return "WorkflowNotCompleted";
    if (!(hasJobs && hasWorkflow && jobIds[0])) return "NothingToSkip";
    if (dependent || gate) return "CannotSkipJob";
    return invalidOutputs ? "InvalidOutputParameters" : missingArtifact !== undefined && "ArtifactMissing";
  },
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
      RUN_RECREATED: (before) => !has(before, "resultingWorkflow"),
    },
  },
  leadsTo: {
    ...forEveryEvent(["Failed"]),
    ARCHIVE_UNAVAILABLE: ["stays"],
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
      "the reason follows from the facts": move.after.reason === reasonOf(move.event),
    }),
};
