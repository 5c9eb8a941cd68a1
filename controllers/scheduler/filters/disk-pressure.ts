import type { Filter, Verdict } from "../framework.ts";

/** Files outlive their Runs, so reserving the Pod's slots would not help. */
const nearlyFull: Verdict = { reason: "InsufficientCapacity", message: "low on disk space", isPermanent: true };

/**
 * A Pod with a full disk fails its Runs quickly, so it would look free and attract more. A Run whose workspace is bound
 * can use no other Pod, and may be the Run that frees the space.
 */
export const diskPressure: Filter = {
  name: "disk-pressure",
  filter: (_run, { view }, { workspace }) =>
    view?.diskPressure && workspace?.kind !== "bound" ? nearlyFull : undefined,
};
