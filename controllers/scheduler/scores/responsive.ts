import type { Score } from "../framework.ts";

/**
 * Ranks Pods last if they failed to claim a Run before it was unassigned. They are empty only because their agent is
 * not working, so load alone would choose them repeatedly.
 */
export const responsive: Score = {
  name: "responsive",
  weight: 100,
  score: (_run, pod) => (pod.unresponsive ? 0 : 1),
};
