/** Tells cluster-autoscaler and Karpenter which Pods they may evict in order to remove a node. */
import { annotations } from "#api/labels.ts";
import type { IdleSince, ScaledPod } from "./autoscale.ts";
import { isGone, type Plan, type PoolChange } from "./observe.ts";

/** How long a Pod must be idle before it can be evicted. The delay avoids two writes for each short Run. */
export const evictableAfterMs = 30_000;

/** Limits the writes in one pass, so that they do not delay scaling. */
const maxChanges = 16;

const blocked = { [annotations.safeToEvict]: "false", [annotations.doNotDisrupt]: "true" };
// Without an explicit "true", cluster-autoscaler does not evict a Pod that has an emptyDir volume.
const allowed = { [annotations.safeToEvict]: "true", [annotations.doNotDisrupt]: null };

export interface SeenEviction {
  readonly pods: readonly ScaledPod[];
  /** The annotation keys that the Runtime's template sets. The controller leaves them alone. */
  readonly userKeys: readonly string[];
  /** The result of the previous pass. */
  readonly idleSince: IdleSince;
}

/** Blocks the eviction of Pods that have work, and allows the eviction of Pods that have been idle for a while. */
export function observeEviction(seen: SeenEviction, now: number): Plan & { readonly idleSince: IdleSince } {
  const idleSince = new Map<string, number>();
  const deadlines: number[] = [];
  const blocks: PoolChange[] = [];
  const releases: PoolChange[] = [];
  for (const one of seen.pods) {
    if (isGone(one)) continue;
    const { pod } = one;
    const hasWork = one.activeRuns > 0 || one.hasLiveWorkspace;
    const differences = Object.entries(hasWork ? blocked : allowed).filter(
      ([key, value]) => !seen.userKeys.includes(key) && pod.metadata.annotations?.[key] !== (value ?? undefined),
    );
    if (differences.length === 0) continue;
    const change = { kind: "annotate", pod, annotations: Object.fromEntries(differences) } as const;
    if (hasWork) {
      blocks.push(change);
      continue;
    }
    const since = seen.idleSince.get(pod.metadata.uid) ?? now;
    idleSince.set(pod.metadata.uid, since);
    if (now >= since + evictableAfterMs) releases.push(change);
    else deadlines.push(since + evictableAfterMs - now);
  }
  return {
    // Each write changes a Pod, which triggers a pass for the remaining changes.
    changes: [...blocks, ...releases].slice(0, maxChanges),
    idleSince,
    nextDeadlineMs: deadlines.length === 0 ? undefined : Math.min(...deadlines),
  };
}
