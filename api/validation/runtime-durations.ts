import type { Runtime } from "../kinds/runtime.ts";
import { checkDuration } from "./duration.ts";
import type { Rule } from "./rule.ts";

/** One day. A Pod that takes longer to replace has been forgotten rather than drained. */
const maxDrainMs = 24 * 3_600_000;

/** With less than a second, a Pod could be removed between two steps of the same client. */
const idleBounds = { minMs: 1000, maxMs: 24 * 3_600_000 };

export const runtimeDurations: Rule<Runtime> = ({ spec }) => [
  ...checkDuration("spec.drain.timeout", spec.drain?.timeout, { minMs: 0, maxMs: maxDrainMs }),
  ...checkDuration("spec.autoscaling.idleTimeout", spec.autoscaling?.idleTimeout, idleBounds),
];
