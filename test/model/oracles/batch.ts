import { always, claims, common, field, has, isSameMessage, number, type Oracle } from "./oracle.ts";

const terminal = ["Succeeded", "Failed", "Cancelled"];

export const batchOracle: Oracle = {
  terminal,
  handles: {
    Pending: always("START"),
    Running: always("SUSPEND", "STOP", "FINISH"),
    Suspended: always("RESUME", "STOP"),
    Stopping: always("FINISH"),
    Failed: always("RETRY"),
    Cancelled: always("RETRY"),
  },
  leadsTo: {
    START: ["Running"],
    SUSPEND: ["Suspended"],
    RESUME: ["Running"],
    STOP: ["Stopping"],
    FINISH({ before, event }) {
      if (before.phase === "Stopping") return [before.reason === "Cancelled" ? "Cancelled" : "Failed"];
      return [field(event, "failed") === 0 ? "Succeeded" : "Failed"];
    },
    RETRY: ["Running"],
  },
  writersOf: () => ["controller"],
  check(move) {
    const { before, event, after } = move;
    const begins = event.type === "START" || event.type === "RETRY";
    return claims({
      ...common({ terminal }, move, [], event.type === "RETRY"),
      "only a start or a retry begins an attempt": number(after.attempt) === number(before.attempt) + Number(begins),
      "an attempt begins with a start time and without a reason":
        !begins || (has(after, "startTime") && !has(after, "reason") && !has(after, "message")),
      "an end has a reason and a message":
        !terminal.includes(after.phase) || (has(after, "reason") && has(after, "message")),
      "a stop records its cause":
        event.type !== "STOP" ||
        (after.reason === field(event, "reason") && isSameMessage(after.message, field(event, "message"))),
      "a stopped Batch ends with the cause of the stop": before.phase !== "Stopping" || after.reason === before.reason,
      "a Batch that ran all items reports whether some failed":
        before.phase !== "Running" ||
        event.type !== "FINISH" ||
        after.reason === (after.phase === "Failed" ? "FailedIndexes" : "CompletionsReached"),
    });
  },
};
