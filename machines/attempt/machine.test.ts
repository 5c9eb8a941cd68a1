import { expect, test } from "vitest";
import type { RunStatus } from "#api/kinds/run.ts";
import { artifact } from "#test/model/samples/samples.ts";
import { step } from "../lib/settle.ts";
import type { AttemptContext } from "./context.ts";
import { type AttemptEvent, attemptMachine, newAttempt } from "./machine.ts";
import { type AttemptOutcome, outcomeEvent } from "./outcome.ts";
import { resumption } from "./resumption.ts";

/** Describes an attempt's outcome, including the outputs of an unsuccessful attempt. */
function describeOutcome(outcome: AttemptOutcome): string {
  if (outcome.kind !== "Failed" && outcome.kind !== "Cancelled") return outcome.kind;

  const { kind, message, outputs } = outcome;
  return `${kind} ${message}${outputs === undefined ? "" : ` ${JSON.stringify(outputs)}`}`;
}

/** Returns the states and effects that these events produce. */
function traceOf(...events: AttemptEvent[]): string[] {
  let snapshot = newAttempt();
  const trace: string[] = [];
  for (const event of events) {
    const result = step(attemptMachine, snapshot, event);
    snapshot = result.snapshot;
    const effects = result.effects.map((effect) =>
      effect.type === "report" ? `report ${describeOutcome(effect.outcome)}` : effect.type,
    );
    trace.push([snapshot.value, ...effects].join(" "));
  }

  return trace;
}

const active = ["Claiming claim", "Preparing prepare", "Staging stage", "Starting start"];
const started: AttemptEvent[] = [{ type: "ADMIT" }, { type: "CLAIMED" }, { type: "PREPARED" }, { type: "STAGED" }];

test("a successful attempt runs to completion, and the executor releases it after the report", () => {
  const events: AttemptEvent[] = [
    ...started,
    { type: "STARTED" },
    { type: "EXIT", exitCode: 0 },
    { type: "COLLECTED", outputs: {}, artifacts: 1 },
    { type: "UPLOADED", artifactRefs: [] },
    { type: "REPORTED" },
  ];
  expect(traceOf(...events)).toEqual([
    "Claiming claim",
    "Preparing prepare",
    "Staging stage",
    "Starting start",
    "Executing follow",
    "Collecting collect",
    "Uploading upload",
    "Reporting report Succeeded",
    "Done cleanup forget release",
  ]);
});

const paths: Record<string, { events: AttemptEvent[]; want: string[] }> = {
  "a Pod that is full hands the Run back without claiming it": {
    events: [{ type: "REFUSE", message: "full" }, { type: "REPORTED" }],
    want: ["Reporting report HandedBack", "Done cleanup forget release"],
  },
  "a lost race ends without a trace": {
    events: [{ type: "ADMIT" }, { type: "FENCED" }],
    want: ["Claiming claim", "Done release"],
  },
  "a cancellation does not interrupt a claim in progress": {
    events: [{ type: "ADMIT" }, { type: "CANCEL", message: "m" }, { type: "CLAIMED" }],
    want: ["Claiming claim", "Claiming", "Killing kill"],
  },
  "a cancellation is reported after the program has exited and its outputs are read": {
    events: [
      ...started,
      { type: "STARTED" },
      { type: "CANCEL", message: "m" },
      { type: "GONE" },
      { type: "COLLECTED", outputs: { a: "b" }, artifacts: 0 },
    ],
    want: [
      ...active,
      "Executing follow",
      "Killing kill",
      "Salvaging collect",
      'Reporting report Cancelled m {"a":"b"}',
    ],
  },
  "a timeout is reported after the program has exited and its outputs are read": {
    events: [
      ...started,
      { type: "TIMEOUT", message: "m" },
      { type: "GONE" },
      { type: "COLLECTED", outputs: { a: "b" }, artifacts: 1 },
      { type: "UPLOADED", artifactRefs: [] },
    ],
    want: [
      ...active,
      "Killing kill",
      "Salvaging collect",
      "SalvagingArtifacts upload",
      'Reporting report Failed m {"a":"b"}',
    ],
  },
  "a failed program keeps its outputs and its exit code, even if its artifacts cannot be stored": {
    events: [
      ...started,
      { type: "STARTED" },
      { type: "EXIT", exitCode: 3 },
      { type: "TIMEOUT", message: "m" },
      { type: "CANCEL", message: "m" },
      { type: "COLLECTED", outputs: { a: "b" }, artifacts: 1 },
      { type: "FAILED", reason: "ArtifactInvalid", message: "too large" },
    ],
    want: [
      ...active,
      "Executing follow",
      "Salvaging collect",
      "Salvaging",
      "Salvaging",
      "SalvagingArtifacts upload",
      'Reporting report Failed exit code 3; not all artifacts were stored: too large {"a":"b"}',
    ],
  },
  "unreadable outputs do not replace the reason of an earlier failure": {
    events: [
      ...started,
      { type: "STARTED" },
      { type: "EXIT", exitCode: 3 },
      { type: "FAILED", reason: "OutputsInvalid", message: "outputs line 1: no" },
    ],
    want: [
      ...active,
      "Executing follow",
      "Salvaging collect",
      "Reporting report Failed exit code 3; its outputs were not recorded: outputs line 1: no",
    ],
  },
  "artifacts that cannot be stored do not take the outputs away": {
    events: [
      ...started,
      { type: "STARTED" },
      { type: "EXIT", exitCode: 0 },
      { type: "COLLECTED", outputs: { a: "b" }, artifacts: 1 },
      { type: "FAILED", reason: "ArtifactInvalid", message: "too large" },
    ],
    want: [
      ...active,
      "Executing follow",
      "Collecting collect",
      "Uploading upload",
      'Reporting report Failed too large {"a":"b"}',
    ],
  },
  "nothing is reported for a Run that is fenced while its outputs are read": {
    events: [...started, { type: "STARTED" }, { type: "EXIT", exitCode: 3 }, { type: "FENCED" }],
    want: [...active, "Executing follow", "Salvaging collect", "Done cleanup forget release"],
  },
  "a failed start is cleaned up before it is reported": {
    events: [...started, { type: "FAILED", reason: "StartFailed", message: "no such file" }, { type: "GONE" }],
    want: [
      "Claiming claim",
      "Preparing prepare",
      "Staging stage",
      "Starting start",
      "Killing kill",
      "Reporting report Failed no such file",
    ],
  },
  "a fenced attempt is killed and never reported": {
    events: [...started, { type: "FENCED" }, { type: "GONE" }],
    want: [
      "Claiming claim",
      "Preparing prepare",
      "Staging stage",
      "Starting start",
      "Killing kill",
      "Done cleanup forget release",
    ],
  },
  "a fence during the kill suppresses the report": {
    events: [...started, { type: "TIMEOUT", message: "m" }, { type: "FENCED" }, { type: "GONE" }],
    want: [
      "Claiming claim",
      "Preparing prepare",
      "Staging stage",
      "Starting start",
      "Killing kill",
      "Killing",
      "Done cleanup forget release",
    ],
  },
  "an upload is not cut off by the time limit of the program": {
    events: [...started, { type: "STARTED" }, { type: "EXIT", exitCode: 0 }, { type: "TIMEOUT", message: "m" }],
    want: [
      "Claiming claim",
      "Preparing prepare",
      "Staging stage",
      "Starting start",
      "Executing follow",
      "Collecting collect",
      "Collecting",
    ],
  },
};

test.each(Object.entries(paths))("%s", (_, { events, want }) => {
  expect(traceOf(...events)).toEqual(want);
});

const claimed: RunStatus = { phase: "Running", attempt: 1, startTime: "2026-07-06T12:00:00.000000Z" };
const claimTime = Date.parse("2026-07-06T12:00:00Z");

const resumptions: Record<string, { run: RunStatus; listed: boolean; boot: number; want: string | undefined }> = {
  "a Run that is only Scheduled begins as any other": {
    run: { phase: "Scheduled" },
    listed: false,
    boot: 0,
    want: undefined,
  },
  "an attempt that the executor knows continues": { run: claimed, listed: true, boot: claimTime - 1, want: "Known" },
  "a session that has moved continues on a Pod that is younger than the session": {
    run: { ...claimed, phase: "Ready", attempt: 2, moveTime: "2026-07-06T13:00:00.000000Z" },
    listed: false,
    boot: claimTime + 1,
    want: "Known",
  },
  "an attempt that an older executor does not know was never started": {
    run: claimed,
    listed: false,
    boot: claimTime - 1,
    want: "NeverStarted",
  },
  "an attempt that a younger executor does not know is lost": {
    run: claimed,
    listed: false,
    boot: claimTime + 1,
    want: "Lost",
  },
  "an attempt without a start cannot be started again": {
    run: { phase: "Running", attempt: 1 },
    listed: false,
    boot: 0,
    want: "Lost",
  },
};

test.each(Object.entries(resumptions))("%s", (_, { run, listed, boot, want }) => {
  expect(resumption(run, listed, boot)).toEqual(want && { type: "RESUME", execution: want });
});

const retry = { maxAttempts: 1, backoffMs: 1000, reasons: [] };
const outcomes: Record<string, { outcome: AttemptOutcome; want: object }> = {
  "a success becomes SUCCEED": {
    outcome: { kind: "Succeeded", exitCode: 0, outputs: { a: "b" }, artifactRefs: [] },
    want: { type: "SUCCEED", exitCode: 0, outputs: { a: "b" }, artifactRefs: [], now: 7 },
  },
  "a failure becomes FAIL with the policy": {
    outcome: { kind: "Failed", reason: "ExitNonZero", message: "exit code 3", exitCode: 3, outputs: { a: "b" } },
    want: {
      type: "FAIL",
      reason: "ExitNonZero",
      message: "exit code 3",
      exitCode: 3,
      outputs: { a: "b" },
      retry,
      now: 7,
    },
  },
  "a cancellation becomes CANCEL": {
    outcome: { kind: "Cancelled", message: "m" },
    want: { type: "CANCEL", message: "m", now: 7 },
  },
  "a Run handed back becomes HAND_BACK": {
    outcome: { kind: "HandedBack", message: "m" },
    want: { type: "HAND_BACK", message: "m", now: 7 },
  },
};

test.each(Object.entries(outcomes))("%s", (_, { outcome, want }) => {
  expect(outcomeEvent(outcome, retry, 7)).toEqual(want);
});

test("a failed exit reports its code, the executor's details and the program's outputs", () => {
  const executing = attemptMachine.resolveState({ value: "Executing", context: {} });
  const exited = step(attemptMachine, executing, { type: "EXIT", exitCode: 137, message: "killed by SIGKILL" });
  const outputs = { tests: "3" };
  const { effects } = step(attemptMachine, exited.snapshot, { type: "COLLECTED", outputs, artifacts: 0 });
  const message = "exit code 137: killed by SIGKILL";
  expect(effects).toEqual([
    { type: "report", outcome: { kind: "Failed", reason: "ExitNonZero", message, exitCode: 137, outputs } },
  ]);
});

const effectsAfter = (value: string, context: AttemptContext, event: AttemptEvent) =>
  step(attemptMachine, attemptMachine.resolveState({ value, context }), event).effects;

test.each<[AttemptEvent, string, string]>([
  [{ type: "TIMEOUT", message: "m" }, "timed-out", "the session has ended, because it timed out"],
  [{ type: "TIMEOUT", message: "m", isExpiry: true }, "cancelled", "the session has ended"],
  [{ type: "CANCEL", message: "not needed" }, "cancelled", "not needed"],
  [{ type: "LIMIT_EXCEEDED", reason: "DiskLimitExceeded", message: "too big" }, "cancelled", "too big"],
  [{ type: "SAVED", snapshot: artifact("files.tar", "u1") }, "cancelled", "the session was paused"],
  [{ type: "FENCED" }, "cancelled", "the session has ended"],
])("the kill after %j has the cause %s", (event, cause, message) => {
  expect(effectsAfter("Executing", {}, event)).toEqual([{ type: "kill", cause, message }]);
});

test.each([undefined, "m"])("with the termination %s, the upload knows whether its time is short", (termination) => {
  const outcome: AttemptOutcome = { kind: "Failed", reason: "ExitNonZero", message: "exit code 3" };
  const effects = effectsAfter("Salvaging", { outcome, termination }, { type: "COLLECTED", outputs: {}, artifacts: 1 });
  expect(effects).toMatchObject([{ type: "upload", isTerminated: termination !== undefined }]);
});
