import type { Filter, Verdict } from "../framework.ts";

const unconfined: Verdict = { reason: "NoReadyPods", message: "created before the Runtime required confinement" };

/**
 * A Run that is tied to the Pod of its workspace cannot wait for a newer Pod, so a job that is in progress finishes
 * there.
 */
export const confinement: Filter = {
  name: "confinement",
  filter(_run, { view }, { runtime, workspace }) {
    const isNeeded = runtime?.requiresConfinement && workspace === undefined && !view?.isolated;
    return isNeeded && !view?.requiresConfinement ? unconfined : undefined;
  },
};
