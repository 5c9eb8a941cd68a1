import type { Score } from "../framework.ts";
import { load } from "../slot.ts";
import { isPacked } from "../snapshot.ts";

/**
 * Replaces `least-loaded` for a Runtime with autoscaling. It fills busy Pods first, so that the other Pods can become
 * idle.
 */
export const mostLoaded: Score = {
  name: "most-loaded",
  weight: 1,
  score: (run, pod, snapshot) => (isPacked(run, snapshot) ? Math.min(1, load(pod, run)) : 0),
};
