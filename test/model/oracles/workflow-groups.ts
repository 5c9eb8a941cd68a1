import { propertiesOf, stableJson } from "#util/json.ts";
import {
  always,
  claims,
  common,
  field,
  has,
  type Move,
  number,
  type Oracle,
  reportsOutputs,
  type Status,
} from "./oracle.ts";
import {
  awaitsCleanup,
  deciding,
  jobDecisions,
  keepsDecisions,
  type Outcome,
  recordsReplacement,
  reopenable,
  resettable,
  retriedOrFailed,
  stepCancelled,
  stepDecisions,
  stepsFinished,
  suspensionSeen,
} from "./shared-decisions.ts";

const ends = ["Succeeded", "Failed", "Cancelled", "Skipped"];
const hasEnded = (member: Status) => ends.includes(member.phase);
const stepsOf = (step: Status) => (step.steps ?? []) as readonly Status[];
const isActive = (member: Status) => member.phase === "Running" || member.phase === "Stopping";
const isUnsuccessful = (member: Status) =>
  (member.phase === "Failed" && member.continued !== true) || member.phase === "Cancelled";

/** Claims about any group: a matrix job, a job that uses a Workflow, or a step that uses an Action. */
const group = (move: Move): Record<string, boolean> => {
  const { after } = move;
  return {
    ...common({ terminal: ends }, move),
    "only a failure is passed over":
      !has(after, "continued") || after.phase === "Failed" || move.event.type === "SKIP_REQUESTED",
    "outputs are reported with the result": reportsOutputs(move),
    "a skipped one never began": after.phase !== "Skipped" || !has(after, "startTime"),
    "an end without success has a reason and a message":
      !hasEnded(after) || after.phase === "Succeeded" || (has(after, "reason") && has(after, "message")),
  };
};

function instancesSeen(_: Status, event: Move["event"]): Outcome {
  const all = (field(event, "instances") as [string, Status][]).map(([, status]) => status);
  if (!all.every(hasEnded)) return ["stays"];

  const [failed] = all
    .filter((each) => isUnsuccessful(each) && each.phase === "Failed")
    .sort((a, b) => String(a.completionTime).localeCompare(String(b.completionTime)));
  if (failed) return ["Failed", ["WorkspaceLost", "Superseded"].find((each) => each === failed.reason) ?? "JobFailed"];
  if (all.some(({ reason }) => reason === "Superseded")) return ["Cancelled", "Superseded"];

  const ending = field(event, "ending") as { reason: string; message: string } | undefined;
  if (all.some(({ phase, reason }) => phase === "Cancelled" || (phase === "Skipped" && reason !== "LeftOut")))
    return ending ? ["Cancelled", ending.reason, ending.message] : ["Failed", "JobFailed"];
  return field(event, "outputs") ? ["Succeeded"] : ["Failed", "StatusTooLarge"];
}

function mustFailFast({ event, after }: Move): boolean {
  if (!field(event, "failFast") || hasEnded(after)) return false;
  return (field(event, "instances") as [string, Status][])
    .filter(([, { opened }]) => (propertiesOf(opened).runAttempt ?? 1) === (field(event, "runAttempt") ?? 1))
    .some(([, { phase, continued, reason }]) => phase === "Failed" && !continued && reason !== "Superseded");
}

const jobMatrixRules: Oracle = {
  terminal: ends,
  handles: {
    ...reopenable,
    Waiting: always(
      "SKIP_REQUESTED",
      "ADOPT",
      "CANCEL",
      "NEEDS_SEEN",
      "IF_EVALUATED",
      "SOURCE_FAILED",
      "CANNOT_START",
      "MATRIX_RESOLVED",
    ),
    Running: always("INSTANCES_SEEN"),
  },
  leadsTo: {
    MATRIX_RESOLVED: ({ event }) => [field(event, "instances") === 0 ? "Succeeded" : "Running"],
    CANNOT_START: ["Failed"],
  },
  writersOf: () => ["controller"],
  check: (move) =>
    claims({
      ...group(move),
      "fail-fast cancels the other instances exactly when an instance fails in this attempt":
        move.effects.includes("cancelInstances") === mustFailFast(move),
      "a job with a matrix runs as soon as its instances are known":
        move.after.phase !== "Running" || number(move.after.instances) > 0,
    }),
};

export const jobMatrixOracle = deciding(
  { ...jobDecisions({ waitsForResume: false }), INSTANCES_SEEN: instancesSeen },
  jobMatrixRules,
);

const isObserved = (before: Status) => has(before, "startTime");
const hasNames = (status: Status) => number(status.collision) < 100;

function reportsWait({ reason, message }: Status, event: Move["event"]): boolean {
  const wait = field(event, "wait") as Status | undefined;
  return reason === wait?.reason && message === wait?.message;
}

const jobWorkflowRules: Oracle = {
  terminal: ends,
  handles: {
    ...reopenable,
    Waiting: always(
      "SKIP_REQUESTED",
      "ADOPT",
      "CANCEL",
      "NEEDS_SEEN",
      "IF_EVALUATED",
      "GROUP_NOT_HELD",
      "GROUP_REJECTED",
      "SOURCE_FAILED",
      "CANNOT_START",
      "INPUTS_RESOLVED",
    ),
    Queued: always("CANCEL", "SLOTS_SEEN", "RUNTIME_MISSING", "DUE"),
    Running: {
      ...always("CHILD_SUCCEEDED", "CHILD_FAILED", "NAME_TAKEN", "CANCEL", "CHILD_REFUSED", "CHILD_MISSING"),
      CHILD_SEEN: (before, event) => !isObserved(before) || !reportsWait(before, event),
    },
    Stopping: { ...recordsReplacement, ...always("CHILD_ENDED", "CHILD_MISSING") },
  },
  leadsTo: {
    INPUTS_RESOLVED: ["Queued"],
    CANNOT_START: ["Failed"],
    DUE: ["Running"],
    RUNTIME_MISSING: ["stays"],
    CHILD_SEEN: ["stays"],
    CHILD_SUCCEEDED: ["Succeeded"],
    SUPERSEDED: ["stays"],
    CHILD_ENDED: ["Cancelled"],
    CHILD_MISSING: ({ before }) =>
      before.phase === "Stopping" ? ["Cancelled"] : [isObserved(before) ? "Failed" : "Running"],
    NAME_TAKEN: ({ before }) => (!isObserved(before) && hasNames(before) ? ["stays"] : ["Failed"]),
    CHILD_REFUSED: ["Failed"],
  },
  writersOf: () => ["controller"],
  check: (move) => {
    const { before, after, effects, event } = move;
    return claims({
      ...group(move),
      ...keepsDecisions(move),
      "a child that is deleted while it stops rules out a retry":
        !(before.phase === "Stopping" && event.type === "CHILD_MISSING") ||
        has(after, "noRetry") === (isObserved(before) || has(before, "noRetry")),
      "a job without its Runtime reports why it waits":
        event.type !== "RUNTIME_MISSING" || after.reason === "RuntimeNotFound",
      "a job reports exactly what its child waits for": event.type !== "CHILD_SEEN" || reportsWait(after, event),
      "a continued child is not created":
        event.type !== "DUE" || effects.includes("createChild") === !field(event, "startTime"),
      "a running job names its child": !isActive(after) || has(after, "workflowRunName") !== has(after, "batchName"),
      "a child is ordered only of a job that is recorded as Running":
        !effects.includes("createChild") || after.phase === "Running",
      "what was seen is never ordered again": !(effects.includes("createChild") && isObserved(before)),
      "only another attempt raises the number, by one":
        (isActive(before) && after.phase === "Queued") === number(after.attempt) > Math.max(1, number(before.attempt)),
      "at most 100 names are tried": number(after.collision) <= 100,
    });
  },
};

export const jobWorkflowOracle = deciding(
  {
    ...jobDecisions({ waitsForResume: false }),
    CHILD_FAILED: (before, event) =>
      field(event, "wasReplaced")
        ? ["Cancelled", "Superseded"]
        : retriedOrFailed(before, event, field(event, "reason")),
  },
  jobWorkflowRules,
);

const allEnded = (before: Status) => stepsOf(before).every(hasEnded);

const stepActionRules: Oracle = {
  terminal: ends,
  handles: {
    ...resettable,
    Waiting: always("TURN_SEEN", "DUE"),
    Running: {
      STEPS: (before, event) => stableJson(stepsOf(before)) !== stableJson(field(event, "steps")),
      ...always("STEPS_FINISHED", "CANCEL", "TIME_OUT"),
      WORKSPACE_LOST: (before) => !stepsOf(before).some(isActive) && !allEnded(before),
    },
    Stopping: {
      STEPS: (before, event) => stableJson(stepsOf(before)) !== stableJson(field(event, "steps")),
      STEPS_ENDED: (before, event) => !stepsOf(before).some(isActive) && !awaitsCleanup(before, event),
      SUSPENSION_SEEN: true,
    },
  },
  leadsTo: {
    DUE: ["Running"],
    STEPS: ["stays"],
    WORKSPACE_LOST: ["Failed"],
    TIME_OUT: ["Stopping"],
    STEPS_ENDED: ({ before }) => [before.reason === "Timeout" ? "Failed" : "Cancelled"],
  },
  writersOf: () => ["controller"],
  check: (move) => {
    const { before, after } = move;
    return claims({
      ...group(move),
      "a step that has timed out records since when it cleans up":
        has(after, "stopTime") === (after.phase === "Stopping" && after.reason === "Timeout"),
      "a step keeps its name": before.name === after.name,
      "no step of the Action outlives it": !hasEnded(after) || stepsOf(after).every(hasEnded),
      "it succeeds only by its steps": after.phase !== "Succeeded" || !stepsOf(after).some(isUnsuccessful),
      "a step never disappears": stepsOf(after).length >= stepsOf(before).length,
    });
  },
};

export const stepActionOracle = deciding(
  { ...stepDecisions, CANCEL: stepCancelled, STEPS_FINISHED: stepsFinished, SUSPENSION_SEEN: suspensionSeen },
  stepActionRules,
);
