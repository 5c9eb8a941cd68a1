import type { AnyMachineSnapshot } from "xstate";
import type { SessionEvent, SessionSnapshot } from "#machines/session/machine.ts";
import { artifact, type Samples, type Walk } from "./samples.ts";

const sessionSamples: Samples<SessionEvent> = {
  ANNOUNCED: [{ type: "ANNOUNCED" }],
  DRAIN: [{ type: "DRAIN", message: "closed by its owner" }],
  FINISHED: [{ type: "FINISHED" }],
  PAUSE: [{ type: "PAUSE" }],
  MOVE: [{ type: "MOVE" }],
  SAVED: [{ type: "SAVED", snapshot: artifact("files.tar", "snapshot-1") }],
  SAVE_FAILED: [{ type: "SAVE_FAILED" }],
  EXPIRE: [{ type: "EXPIRE", message: "nothing was asked of it for 1m" }],
};

export const sessionWalk: Walk = {
  minimumPaths: 10,
  samples: sessionSamples,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as SessionSnapshot;
    return [value, context.message];
  },
};
