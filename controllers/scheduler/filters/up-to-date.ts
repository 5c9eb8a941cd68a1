import type { Filter, Verdict } from "../framework.ts";
import type { Pool } from "../pool.ts";
import { isUpToDate, type PodFeatures } from "../up-to-date.ts";

const outdated: Verdict = { reason: "NoReadyPods", message: "outdated" };

/**
 * A first Run chooses the Pod for all Runs of its workspace, and a later Run may need anything that the Runtime
 * specifies.
 */
export const upToDate: Filter = {
  name: "up-to-date",
  filter(run, { view }, { runtime, pool }) {
    if (run.bookingRole !== "first" || view === undefined || runtime === undefined) return undefined;
    if (isUpToDate(view, runtime)) return undefined;
    return run.acceptsOutdatedPod && !hasUpToDatePod(pool, runtime) ? undefined : outdated;
  },
};

const hasUpToDatePod = (pool: Pool, desired: PodFeatures): boolean =>
  pool.byLoad().some(({ view }) => view?.availability === "available" && !view.isolated && isUpToDate(view, desired));
