import { always, claims, field, isSameMessage, type Oracle } from "./oracle.ts";

export const concurrencyOracle: Oracle = {
  terminal: ["Cancelling", "Cancelled"],
  handles: {
    Pending: {
      ...always("PROCEED", "SUPERSEDE"),
      WAIT: (before, event) => !isSameMessage(before.message, field(event, "message")),
    },
    InProgress: always("SUPERSEDE"),
  },
  leadsTo: {
    WAIT: ["stays"],
    PROCEED: ["InProgress"],
    // A member that has started keeps the others waiting until it ends.
    SUPERSEDE: ({ before }) => [before.phase === "InProgress" ? "Cancelling" : "Cancelled"],
  },
  writersOf: () => ["controller"],
  check: ({ before, after, event }) =>
    claims({
      "it stays in its group, with its age": after.group === before.group && after.joinTime === before.joinTime,
      "who is in progress waits for nobody": after.phase !== "InProgress" || after.message === undefined,
      "it says who took its place":
        event.type !== "SUPERSEDE" ||
        before.phase === after.phase ||
        isSameMessage(after.message, field(event, "message")),
    }),
};
