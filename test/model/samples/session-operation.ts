import type { AnyMachineSnapshot } from "xstate";
import type { SessionOperationEvent, SessionOperationSnapshot } from "#machines/session-operation/machine.ts";
import type { Samples, Walk } from "./samples.ts";

const samples: Samples<SessionOperationEvent> = {
  QUEUE: [{ type: "QUEUE" }],
  START: [{ type: "START" }],
  TRANSFER: [{ type: "TRANSFER" }],
  RESUME: [{ type: "RESUME" }],
  STARTED: [{ type: "STARTED" }],
  STOP: [
    { type: "STOP", cause: "cancelled" },
    { type: "STOP", cause: "timed-out" },
  ],
  END: [{ type: "END" }],
  FORGET: [{ type: "FORGET" }],
};

export const sessionOperationWalk: Walk = {
  minimumPaths: 45,
  samples,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as SessionOperationSnapshot;
    return [value, context.cause];
  },
};
