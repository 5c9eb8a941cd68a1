import { always, claims, field, type Oracle } from "./oracle.ts";

/** The effect that the agent receives only on entering each state. */
const orders: Readonly<Record<string, string>> = {
  Draining: "finalize",
  Drained: "complete",
  Expired: "expire",
  Saving: "save",
  Saved: "pause",
  Moving: "saveToMove",
  Moved: "move",
};

const terminal = ["Drained", "Expired", "Saved", "Moved"];

export const sessionOracle: Oracle = {
  terminal,
  handles: {
    // All other requests wait until clients can find the session.
    Opening: always("ANNOUNCED"),
    Open: always("DRAIN", "EXPIRE", "PAUSE", "MOVE"),
    // A session does not expire while its files are being saved, because that would lose them.
    Saving: always("SAVED", "SAVE_FAILED"),
    Moving: always("SAVED", "SAVE_FAILED"),
    // A draining session no longer expires, because the caller wants its results.
    Draining: always("FINISHED"),
  },
  leadsTo: {
    ANNOUNCED: ["Open"],
    DRAIN: ["Draining"],
    FINISHED: ["Drained"],
    EXPIRE: ["Expired"],
    PAUSE: ["Saving"],
    MOVE: ["Moving"],
    SAVED: ({ before }) => [before.phase === "Moving" ? "Moved" : "Saved"],
    SAVE_FAILED: ["Open"],
  },
  writersOf: () => ["agent"],
  check: ({ before, after, event, effects }) =>
    claims({
      "nothing leaves an end": !terminal.includes(before.phase) || before.phase === after.phase,
      "each state but the first two orders its work, once":
        String(effects) === (before.phase === after.phase ? "" : (orders[after.phase] ?? "")),
      "why it ends is kept":
        before.phase === after.phase ||
        field(event, "message") === undefined ||
        after.message === field(event, "message"),
    }),
};
