import { type Static, Type } from "@sinclair/typebox";
import { maxHistory, maxReasonLength } from "../history/limit.ts";
import { AtomicList, Time } from "../schema/kind.ts";

// The names are not enums, so that a CRD accepts the phases and events of the next release during a rolling upgrade.
const Name = (description: string) => Type.String({ description, maxLength: 32 });

export const Transition = Type.Object({
  from: Type.Optional(Name("Phase that the object left. Absent if it is not known.")),
  to: Name("Phase that the object entered."),
  event: Type.Optional(Name("Statechart event that caused the transition. Absent if it is not known.")),
  reason: Type.Optional(
    Type.String({ description: "Reason why the object or its attempt failed, if it did.", maxLength: maxReasonLength }),
  ),
  time: Time("Time of the transition, according to the clock of its writer."),
  writer: Type.Optional(Name("Component that made the transition: `scheduler`, `agent` or `controller`.")),
});
export type Transition = Static<typeof Transition>;

/** The status fields of a kind that records its phase transitions. */
export const HistoryFields = () => ({
  history: Type.Optional(
    AtomicList(Transition, {
      description:
        "Phase transitions, oldest first. The latest transitions are not listed if other fields, such as timestamps, already show them. Run `krt explain` to see the complete timeline.",
      maxItems: maxHistory,
    }),
  ),
  droppedTransitions: Type.Optional(
    Type.Integer({
      description: "Number of old transitions that were removed from `history` because the list was full.",
      minimum: 0,
    }),
  ),
});
