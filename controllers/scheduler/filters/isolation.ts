import type { Filter, Verdict } from "../framework.ts";

const reason = "NoReadyPods";
const shared: Verdict = { reason, message: "shared (the Run needs a Pod from spec.isolatedPods)" };
const reserved: Verdict = { reason, message: "isolated (to use it, set isolation: Pod or pass --isolated)" };
const spent: Verdict = { reason, message: "used by another Run" };

/** A Run with `isolation: Pod` gets an unused single-Run Pod. No other Run gets such a Pod. */
export const isolation: Filter = {
  name: "isolation",
  filter(run, pod) {
    if (pod.view?.isolated !== true) return run.exclusive ? shared : undefined;
    if (!run.exclusive) return reserved;
    return pod.spent ? spent : undefined;
  },
};
