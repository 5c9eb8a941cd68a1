import type { Filter, Verdict } from "../framework.ts";
import { canUse, couldFit, fits } from "../slot.ts";

const reason = "InsufficientCapacity";
const tooSmall: Verdict = { reason, message: "too small", lasting: true };
const isolated: Verdict = { reason, message: "used exclusively by another Run" };
const notEmpty: Verdict = { reason, message: "already in use (isolation: Pod requires an empty Pod)" };
const full: Verdict = { reason, message: "full" };
const held: Verdict = { reason, message: "reserved for a Run that has waited longer" };

/**
 * The whole vector of requests must fit beside what is there, one with `isolation: Pod` needs the Pod for itself, and a Pod that is kept free for
 * a waiting Run is open only to those before it in order.
 */
export const capacity: Filter = {
  name: "capacity",
  filter(run, pod) {
    if (!couldFit(pod, run.requests)) return tooSmall;
    if (!fits(pod, run)) {
      if (pod.exclusive > 0) return isolated;
      return run.exclusive && pod.runs.size > 0 ? notEmpty : full;
    }
    return canUse(pod, run) ? undefined : held;
  },
};
