/**
 * When jobs and steps wait, are skipped and are retried. All kinds of jobs, or all kinds of steps, follow these rules.
 */

import { isDeepStrictEqual } from "node:util";
import { maxJobAttempts } from "#api/kinds/workflow-run.ts";
import type { CommonJobEvent, QueueEvent } from "#machines/job/start.ts";
import type { RetryFacts } from "#machines/job/status.ts";
import type { StepStartEvent } from "#machines/step/start.ts";
import type { CleanupFacts } from "#machines/work/cleanup.ts";
import { propertiesOf } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { always, claims, field, has, isSameMessage, type Move, number, type Oracle, type Status } from "./oracle.ts";

const ends = ["Succeeded", "Failed", "Cancelled", "Skipped"];
const fiveMinutes = 300_000;

/** The exact result of an event, or undefined if the event must be ignored. */
export type Outcome = readonly [phase: string, reason?: string | undefined, message?: string] | undefined;
type Decide = (before: Status, event: Move["event"]) => Outcome;

/**
 * Replaces the rules of the given events with exact outcomes. `handles` still lists where and in which order they
 * apply.
 */
export function deciding(decisions: Readonly<Record<string, Decide>>, oracle: Oracle): Oracle {
  const handles = Object.fromEntries(Object.entries(oracle.handles).map(([phase, events]) => [phase, { ...events }]));
  const leadsTo = { ...oracle.leadsTo };
  for (const [type, decide] of Object.entries(decisions)) {
    leadsTo[type] = ({ before, event }) => [decide(before, event)?.[0] ?? ""];
    for (const events of Object.values(handles)) {
      if (type in events) events[type] = (before, event) => decide(before, event) !== undefined;
    }
  }

  const check = (move: Move) => {
    const { before, event, after } = move;
    if (event.type === "RETRY_REQUESTED") return checkReopened(move);
    if (event.type === "ADOPT") return checkAdopted(move);
    if (event.type === "JOB_RETRIED")
      return claims({
        "a retried step keeps only its name": isDeepStrictEqual(after, { name: before.name, phase: "Waiting" }),
      });

    const [, reason, message] = decisions[event.type]?.(before, event) ?? [];
    return [
      ...oracle.check(move),
      ...(event.type === "SUSPENSION_SEEN" ? checkSuspension(move) : []),
      ...claims({
        "a Skip records its user and outputs, and lets the run continue":
          event.type !== "SKIP_REQUESTED" ||
          isDeepStrictEqual(
            [after.skippedBy, after.outputs ?? {}, after.continued],
            [field(event, "user"), field(event, "outputs"), true],
          ),
        [`the reason is ${reason}`]: reason === undefined || after.reason === reason,
        [`the message is ${message}`]: message === undefined || isSameMessage(after.message, message),
      }),
    ];
  };

  return { ...oracle, handles, leadsTo, check };
}

function checkAdopted({ event, after, effects }: Move): string[] {
  const { result, origin } = event as EventOf<"ADOPT">;
  const kept = [
    "phase",
    "reason",
    "message",
    "continued",
    "outputs",
    "artifacts",
    "steps",
    "startTime",
    "completionTime",
  ] as const;
  const dropped = ["attempts", "opened", "collision", "savedFiles", "moves"];
  return claims({
    "an adopted job has the earlier result": kept.every((name) => isDeepStrictEqual(after[name], result[name])),
    "an adopted job names the run in which it ran": isDeepStrictEqual(after.origin, origin),
    "the attempts and the workspace stay with the earlier run":
      !dropped.some((name) => has(after, name)) && number(after.attempt) <= 1,
    "an adoption starts nothing": effects.length === 0,
  });
}

function checkReopened({ before, event, after }: Move): string[] {
  const { attempt, reason, startTime, completionTime, matrix, former } = before;
  const last = { number: attempt, phase: field(event, "endedAs"), reason, startTime, completionTime };
  const history = [...((before.attempts ?? []) as object[]), ...(has(before, "attempt") ? [last] : [])];
  const next = Math.max(number(attempt) + 1, number(field(event, "matrixAttempt")));
  const { attempts = [], ...rest } = after;
  const { filesOf, steps } = propertiesOf(field(event, "keptSteps"));
  const equals = (actual: unknown, expected: unknown) =>
    isDeepStrictEqual(JSON.parse(JSON.stringify(actual)), JSON.parse(JSON.stringify(expected)));
  return claims({
    "a Retry keeps the job's attempts, and adds the last attempt": equals(attempts, history.slice(-maxJobAttempts)),
    "a Retry raises the attempt number, and keeps only the job's matrix values and continued work": equals(rest, {
      phase: "Waiting",
      attempt: (attempt ?? field(event, "matrixAttempt")) && next,
      opened: { runAttempt: field(event, "runAttempt"), attempt: next, call: field(event, "call"), filesOf },
      steps,
      artifacts: steps && before.artifacts,
      matrix,
      former,
    }),
  });
}

type EventOf<Type> = Extract<CommonJobEvent | QueueEvent, { type: Type }>;

export const reopenable = Object.fromEntries(ends.map((phase) => [phase, always("RETRY_REQUESTED")]));

export const jobDecisions = ({ waitsForResume }: { waitsForResume: boolean }): Record<string, Decide> => ({
  CANCEL(before, event) {
    const { phase } = before;
    const cancel = event as EventOf<"CANCEL">;
    const isUndecided = phase === "Waiting" && !(cancel.trueWithoutStop && cancel.value === false);
    const survives =
      cancel.allowsCleanup &&
      cancel.checksStatus &&
      number(cancel.cleanupUsedMs) < fiveMinutes + number(cancel.extraCleanupMs) &&
      (cancel.value || isUndecided);
    const request = survives ? cancel.otherRequest : cancel;
    if (phase === "Waiting" && request?.reason === "Superseded") return undefined;

    const hadItsTurn = number(before.attempt) > firstAttempt(before) || request?.reason === "Superseded";
    const target = { Waiting: "Skipped", Queued: hadItsTurn ? "Cancelled" : "Skipped" }[phase] ?? "Stopping";
    return request && [target, request.reason, request.message];
  },
  NEEDS_SEEN(_, event) {
    const { needs, selection, isSourcePending, isReusePending } = event as EventOf<"NEEDS_SEEN">;
    if (isReusePending) return ["stays"];

    const wanted = selection?.onlyJobs?.flatMap(({ id, ancestors = [] }) => [id, ...ancestors]);
    const lists = [selection?.githubJobs, selection?.isImplicit ? undefined : wanted];
    if (selection && lists.some((list) => list && !list.includes(selection.id)))
      return ["Skipped", "LeftOut", "--job does not select this job"];
    return isSourcePending || needs.some((phase) => !ends.includes(phase)) ? ["stays"] : undefined;
  },
  IF_EVALUATED(_, event) {
    const { dependencies, checksStatus, value, isSuspended, message } = event as EventOf<"IF_EVALUATED">;
    const bad = dependencies.find(
      ({ phase, continued }) => ["Failed", "Cancelled", "Skipped"].includes(phase) && !continued,
    );
    if (bad && !checksStatus)
      return ["Skipped", "NeedsNotSucceeded", `it depends on job ${bad.id}, which ended as ${bad.phase}`];
    if (value === false) return ["Skipped", "ConditionNotMet", message];
    if (value && field(event, "valueIfCancelled") === false) return ["Skipped", "ConditionNotMet"];

    const { exclusions = [], fetchedCommit, comparison } = event as EventOf<"IF_EVALUATED">;
    if (exclusions.length > 0 && !exclusions.includes(undefined)) return ["Skipped", "LeftOut", `${exclusions[0]}`];
    if (fetchedCommit) return ["Skipped", "LeftOut", `the run has already fetched commit ${fetchedCommit}`];
    if (comparison && !(comparison.readsConfigMaps || comparison.usedInstallations || !comparison.isSameSource))
      return ["Skipped", "LeftOut", "the source has not changed"];
    if (waitsForResume && isSuspended && !field(event, "isRejectedByGroup")) return ["stays"];
    return value ? undefined : ["Failed", "ExpressionFailed", message];
  },
  GROUP_NOT_HELD: () => ["stays"],
  GROUP_REJECTED(_, event) {
    const { reason, message } = event as EventOf<"GROUP_REJECTED">;
    return [reason === "Superseded" ? "Cancelled" : "Failed", reason, message];
  },
  SOURCE_FAILED(_, event) {
    const { receivesFiles, readsCommit, expectsFailure, hasCheckout, message } = event as EventOf<"SOURCE_FAILED">;
    const reportsFailure = expectsFailure && !hasCheckout;
    const runs = !receivesFiles && (!readsCommit || reportsFailure);
    return runs ? undefined : ["Failed", "SourceFailed", message];
  },
  BACKLOG_SEEN: (_, event) =>
    number(field(event, "backlog")) >= 56 && !field(event, "inGroup") ? ["stays"] : undefined,
  SLOTS_SEEN(_, event) {
    const { jobs, instances, isSuspended, isAboutToEnd, isBackingOff } = event as EventOf<"SLOTS_SEEN">;
    const isFull = [jobs, instances].some((each) => each?.limit !== undefined && each.running >= each.limit);
    return isFull || isBackingOff || isSuspended || isAboutToEnd ? ["stays"] : undefined;
  },
  SKIP_REQUESTED: (_, event) => ["Skipped", "SkippedByUser", (event as EventOf<"SKIP_REQUESTED">).message],
  ADOPT(_, event) {
    const { phase, continued } = (event as EventOf<"ADOPT">).result;
    const isValid = phase === "Succeeded" || phase === "Skipped" || (phase === "Failed" && continued);
    return isValid ? [phase] : undefined;
  },
  RETRY_REQUESTED: () => ["Waiting"],
});

const decisions: readonly unknown[] = [
  "GateStopped",
  "ApprovalTimedOut",
  "SubmitterUnknown",
  "Cancelled",
  "ChildDeleted",
];

/** Whether the status already shows a decision that rules out a caller's `retry`. */
const showsDecision = (work: Status): boolean =>
  work.noRetry === true ||
  work.reason === "Superseded" ||
  (work.phase === "Failed" && decisions.includes(work.reason)) ||
  ((work.steps ?? []) as readonly Status[]).some(showsDecision);

/** A stopping job records its replacement, unless a decision is already visible. */
export const recordsReplacement = { SUPERSEDED: (before: Status) => !showsDecision(before) };

export const keepsDecisions = ({ before, event, after }: Move): Record<string, boolean> => ({
  "a replacement rules out a retry, and keeps the reason":
    event.type !== "SUPERSEDED" || (after.noRetry === true && after.reason === before.reason),
  "only a Retry takes noRetry away": !before.noRetry || after.noRetry === true || event.type === "RETRY_REQUESTED",
});

const firstAttempt = (job: Status) => (job.opened as { attempt: number } | undefined)?.attempt ?? 1;

/** A failed attempt is repeated while `retry` allows it. Attempts before a Retry WorkflowAction do not count. */
export function retriedOrFailed(before: Status, event: object, reason?: unknown): Outcome {
  const { retry, isEnding, noRetry, childFailures } = event as RetryFacts;
  const wasRejected = ((before.steps ?? []) as readonly Status[]).some((step) => step.reason === "GateStopped");
  const bad = ((before.steps ?? []) as readonly Status[]).find(
    ({ phase, continued }) => phase === "Cancelled" || (phase === "Failed" && !continued),
  );
  const causes: readonly Readonly<Record<string, unknown>>[] = childFailures?.map((each) => ({ ...each })) ?? [
    bad?.phase === "Failed" ? bad : { reason },
  ];
  const isSelected = (cause: (typeof causes)[number]) =>
    retry?.reasons?.some((listed) => listed === cause.reason) ||
    retry?.exitCodes?.some((listed) => listed === cause.exitCode);
  const isRetried =
    retry &&
    ((retry.reasons ?? retry.exitCodes) === undefined || causes.every(isSelected)) &&
    !isEnding &&
    !noRetry &&
    !wasRejected &&
    number(before.attempt) + 1 < firstAttempt(before) + retry.attempts;
  return isRetried ? ["Queued", "BackingOff"] : ["Failed", reason as string | undefined];
}

export const stepsFinished: Decide = (before, event) => {
  const steps = (before.steps ?? []) as readonly Status[];
  if (steps.some(({ phase }) => !ends.includes(phase))) return undefined;

  const isUnsuccessful = steps.some(
    ({ phase, continued }) => phase === "Cancelled" || (phase === "Failed" && !continued),
  );
  return isUnsuccessful || field(event, "reason")
    ? retriedOrFailed(before, event, field(event, "reason"))
    : ["Succeeded"];
};

const blocksCleanup = (event: Move["event"]) => Boolean(field(event, "isSuspended") || field(event, "awaitsFiles"));

/** The time for cleanup is paused exactly while the run is suspended, or a step waits for the files of a move. */
export const suspensionSeen: Decide = (before, event) =>
  has(before, "stopTime") && has(before, "pauseTime") !== blocksCleanup(event) ? ["stays"] : undefined;

const usedForCleanup = ({ stopTime, pauseTime }: Status, now: unknown) =>
  Math.round(number(pauseTime ? parseTime(String(pauseTime)) : now) - number(parseTime(String(stopTime))));

function checkSuspension({ before, event, after }: Move): string[] {
  return claims({
    "cleanup is paused while it cannot run": has(after, "pauseTime") === blocksCleanup(event),
    "a suspension takes no time from cleanup":
      usedForCleanup(before, field(event, "now")) === usedForCleanup(after, field(event, "now")),
  });
}

/** Cleanup needs a started step, the files and time, in both the job and the Action. Terminate allows no cleanup. */
function cleansUp(event: object, limitMs = fiveMinutes): boolean {
  const { stopping = [] } = event as CleanupFacts;
  for (const { cleanupUsedMs = limitMs, extraCleanupMs = 0, steps, hasFiles, isTerminating } of stopping) {
    if (cleanupUsedMs >= limitMs + extraCleanupMs || isTerminating || !hasFiles) return false;
    if (steps.every((phase) => ["Waiting", "Skipped"].includes(phase))) return false;
  }

  return stopping.length > 0;
}

export const awaitsCleanup = (before: Status, event: object): boolean =>
  cleansUp(event) && ((before.steps ?? []) as readonly Status[]).some(({ phase }) => phase === "Waiting");

export const stepCancelled: Decide = (_, event) =>
  cleansUp(event) && field(event, "checksStatus") && field(event, "value") ? undefined : ["Stopping"];

const turnSeen: Decide = (_, event) => {
  const { job, stopping, checksStatus, failedStep, value, message, ...turn } = event as StepStartEvent;
  const isFinished = stopping.length > 0 && !cleansUp(event, Infinity);
  if (!["Running", "Stopping"].includes(job.phase) || isFinished || turn.isSuspended) return ["stays"];
  if (stopping.length > 0 && (!cleansUp(event) || turn.isGate || !checksStatus))
    return ["Skipped", job.reason, job.message];
  if (failedStep && !checksStatus) return ["Skipped", "StepFailed", `the earlier step ${failedStep} did not succeed`];
  if (turn.isAboutToEnd && turn.hasLaterWork) return ["stays"];
  if (value === undefined) return ["Failed", "ExpressionFailed", message];
  if (!value) return ["Skipped", "ConditionNotMet", message];
  return turn.isAboutToEnd ? ["stays"] : undefined;
};

export const resettable = Object.fromEntries(ends.map((phase) => [phase, always("JOB_RETRIED")]));

export const stepDecisions: Record<string, Decide> = { TURN_SEEN: turnSeen, JOB_RETRIED: () => ["Waiting"] };
