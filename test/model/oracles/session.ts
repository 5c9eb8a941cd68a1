import { always, claims, field, type Oracle } from "./oracle.ts";

/** The effect that the agent receives only on entering each state. */
const orders: Readonly<Record<string, string>> = { Draining: "finalize", Drained: "complete", Expired: "expire" };

export const sessionOracle: Oracle = {
  terminal: ["Drained", "Expired"],
  handles: {
    // All other requests wait until clients can find the session.
    Opening: always("ANNOUNCED"),
    Open: always("DRAIN", "EXPIRE"),
    // A draining session no longer expires, because the caller wants its results.
    Draining: always("FINISHED"),
  },
  leadsTo: { ANNOUNCED: ["Open"], DRAIN: ["Draining"], FINISHED: ["Drained"], EXPIRE: ["Expired"] },
  writersOf: () => ["agent"],
  check: ({ before, after, event, effects }) =>
    claims({
      "nothing leaves an end": !["Drained", "Expired"].includes(before.phase) || before.phase === after.phase,
      "each state but the first two orders its work, once":
        String(effects) === (before.phase === after.phase ? "" : (orders[after.phase] ?? "")),
      "why it ends is kept":
        before.phase === after.phase ||
        field(event, "message") === undefined ||
        after.message === field(event, "message"),
    }),
};
