import type { ConcurrencyEvent } from "#machines/concurrency.ts";
import type { Samples, Walk } from "./samples.ts";

const samples: Samples<ConcurrencyEvent> = {
  WAIT: [
    { type: "WAIT", message: "for one" },
    { type: "WAIT", message: "for another" },
  ],
  PROCEED: [{ type: "PROCEED" }],
  SUPERSEDE: [{ type: "SUPERSEDE", message: "by a later one" }],
};

export const concurrencyWalk: Walk = { samples, essence: ({ value, context }) => [value, context.status.message] };
