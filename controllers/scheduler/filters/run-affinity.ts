import type { Filter, Rejection, Verdict } from "../framework.ts";

const reason = "AffinityNotSatisfied";
/** The rejection for a Pod that has no Run matching the required affinity. */
export const withoutCohort: Rejection = { reason, message: "without a Run that matches the required affinity" };
const avoided: Verdict = { reason, message: "with a Run that matches the required anti-affinity" };
const repelled: Verdict = { reason, message: "with a Run whose anti-affinity matches this Run", byLabels: true };

/**
 * Enforces the Run's required affinity and anti-affinity, and the anti-affinity of the Runs already on the Pod. Every
 * affinity term needs a matching Run on the Pod, unless the Run starts the cohort.
 */
export const runAffinity: Filter = {
  name: "run-affinity",
  filter(_run, pod, { affinity }) {
    for (const term of affinity.required) if (!term.seed && !term.pods.has(pod.key)) return withoutCohort;
    if (affinity.avoided.has(pod.key)) return avoided;
    return affinity.repelling.has(pod.key) ? repelled : undefined;
  },
};
