import type { AnyMachineSnapshot } from "xstate";
import type { StepGateEvent, StepGateSnapshot } from "#machines/step-gate/machine.ts";
import { at, type Samples, type Walk } from "./samples.ts";
import { turnSamples } from "./turns.ts";

const message = "text for people";

export const stepGateSamples: Samples<StepGateEvent> = {
  JOB_RETRIED: [{ type: "JOB_RETRIED" }],
  TURN_SEEN: turnSamples,
  DEADLINE_PASSED: [
    { type: "DEADLINE_PASSED", now: at(2) },
    { type: "DEADLINE_PASSED", outputs: { ok: "yes" }, now: at(2) },
  ],
  DUE: [
    { type: "DUE", now: at(1) },
    {
      type: "DUE",
      deadline: "2025-07-06T13:00:00.000000Z",
      restriction: { excludesSubmitter: true, authorsAreKnown: true },
      now: at(1),
    },
    { type: "DUE", restriction: { excludesSubmitter: true, authorsAreKnown: false }, now: at(1) },
    { type: "DUE", restriction: { excludesSubmitter: false, authorsAreKnown: false }, now: at(1) },
    { type: "DUE", deadline: "2025-07-06T13:00:00.000000Z", message, now: at(1) },
    ...[[], [""], ["yes", null], ["", "yes"]].map(
      (defaults) =>
        ({ type: "DUE", deadline: "2025-07-06T13:00:00.000000Z", question: { defaults }, now: at(1) }) as const,
    ),
  ],
  CANNOT_START: [{ type: "CANNOT_START", reason: "ExpressionFailed", message, now: at(1) }],
  RESUME: [
    { type: "RESUME", now: at(2) },
    { type: "RESUME", outputs: { ok: "yes" }, user: "ann", now: at(2) },
  ],
  FAIL: [{ type: "FAIL", reason: "GateStopped", message, now: at(2) }],
  CANCEL: [{ type: "CANCEL", now: at(3) }],
};

export const stepGateWalk: Walk = {
  samples: stepGateSamples,
  minimumPaths: 32,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as StepGateSnapshot;
    const { gate, reason, outputs } = context.status;
    return [value, gate?.deadline, gate?.restricted, gate?.needsAnswer, reason, outputs];
  },
};
