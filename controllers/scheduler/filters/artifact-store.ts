import type { Filter, Verdict } from "../framework.ts";

const otherStore: Verdict = { reason: "NoReadyPods", message: "without the artifact store that the Run needs" };

/**
 * A Pod keeps the store that its Runtime had when the Pod was created, so a Run that needs the store waits for a newer
 * Pod. If the Runtime has no store, or the Run is tied to the Pod of its workspace, waiting cannot help, and the agent
 * reports any error.
 */
export const artifactStore: Filter = {
  name: "artifact-store",
  filter(run, pod, { runtime, workspace }) {
    const needed = run.store ?? (run.usesStore && workspace === undefined ? runtime?.store : undefined);
    return needed === undefined || needed === pod.view?.store ? undefined : otherStore;
  },
};
