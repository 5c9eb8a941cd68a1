import { jsonEqual, propertiesOf } from "#util/json.ts";
import { always, claims, common, field, has, type Move, type Oracle } from "./oracle.ts";
import { deciding, resettable, stepDecisions } from "./shared-decisions.ts";

const terminal = ["Succeeded", "Failed", "Cancelled", "Skipped"];

function lacksDefault(event: Move["event"]): boolean {
  const { defaults } = propertiesOf(field(event, "question"));
  return Array.isArray(defaults) && (defaults.includes(null) || defaults.join("") === "");
}

const stepGateRules: Oracle = {
  terminal,
  handles: {
    ...resettable,
    Waiting: always("TURN_SEEN", "CANNOT_START", "DUE"),
    Suspended: always("RESUME", "FAIL", "CANCEL", "DEADLINE_PASSED"),
  },
  leadsTo: {
    CANNOT_START: ["Failed"],
    RESUME: ["Succeeded"],
    FAIL: ["Failed"],
    CANCEL: ["Cancelled"],
  },
  writersOf: () => ["controller"],
  check: (move) => {
    const { before, after } = move;
    return claims({
      ...common({ terminal }, move),
      "a gate has no Run": !has(after, "runName"),
      "a gate with approvers is marked while it waits":
        after.phase !== "Suspended" ||
        Boolean(field(move.event, "restriction")) === Boolean(propertiesOf(after.gate).restricted),
      "a question needs an answer, unless its defaults are complete and not all empty":
        after.phase !== "Suspended" || lacksDefault(move.event) === Boolean(propertiesOf(after.gate).needsAnswer),
      "an approval names its user":
        move.event.type !== "RESUME" || propertiesOf(after.gate).approvedBy === field(move.event, "user"),
      "a gate keeps its name": before.name === after.name,
      "a waiting gate reports what it waits for":
        after.phase !== "Suspended" || (has(after, "reason") && has(after, "message")),
      "an end without success has a reason":
        !terminal.includes(after.phase) || after.phase === "Succeeded" || has(after, "reason"),
      "outputs only of a success": after.phase === "Succeeded" || !has(after, "outputs"),
    });
  },
};

export const stepGateOracle = deciding(
  {
    ...stepDecisions,
    DUE: (_, event) =>
      jsonEqual(field(event, "restriction"), { excludesSubmitter: true, authorsAreKnown: false })
        ? ["Failed", "SubmitterUnknown"]
        : ["Suspended", "WaitsForResume"],
    DEADLINE_PASSED(before, event) {
      const { restricted, needsAnswer } = propertiesOf(before.gate);
      return restricted || needsAnswer || !field(event, "outputs") ? ["Failed", "ApprovalTimedOut"] : ["Succeeded"];
    },
  },
  stepGateRules,
);
