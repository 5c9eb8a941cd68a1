/**
 * Replaces a shared Pod that has stopped accepting work and holds none. Files that no Run owns, such as those in
 * `/tmp`, can keep its disk nearly full. Nothing would remove them, and the kubelet would never evict the Pod.
 */

import { podContainers } from "#api/runtimes/pod-layout.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Pod } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { activePodsOf, type ObservedState, type Plan } from "./observe.ts";

/** Longer than the executor's watchdog takes to restart its container. */
const stuckMs = 90_000;

export function observeStuckPods(current: ObservedState["current"], { now, hasPassed }: ReconcileTime): Plan {
  const activePods = current === undefined ? [] : activePodsOf(current.set, current.pods);
  const [first] = activePods
    .filter((poolPod) => unreadySince(poolPod.pod) !== undefined && poolPod.holder === undefined)
    .map(({ pod }) => ({ pod, due: (unreadySince(pod) ?? now) + stuckMs }))
    .sort((a, b) => a.due - b.due);
  // A ReplicaSet would remove a missing or pending replica instead.
  const isSettled =
    activePods.filter(({ pod }) => pod.status?.phase === "Running").length === current?.set.spec.replicas;
  if (current === undefined || first === undefined || !isSettled || !hasPassed(first.due)) return { changes: [] };

  const reason = "the Pod has not been ready for too long, so it is replaced";
  // The next pass restores the number of replicas.
  return {
    changes: [
      {
        kind: "shrink",
        set: current.set,
        replicas: activePods.length - 1,
        pods: [first.pod],
        reason,
        onlyIfIdle: true,
      },
    ],
  };
}

/**
 * Undefined for a Pod whose first agent has never been ready, because its replacement would have the same problem. A
 * restarted agent can have a problem that a new Pod would not have, such as an executor from an older image.
 */
function unreadySince({ status }: Pod): number | undefined {
  const agent = status?.initContainerStatuses?.find(({ name }) => name === podContainers.agent);
  const ready = findCondition(status?.conditions, "Ready");
  if (agent?.ready !== false || ready?.status !== "False") return undefined;

  const since = parseTime(ready.lastTransitionTime ?? undefined) ?? 0;
  const startedAt = parseTime(agent.state?.running?.startedAt);
  if (startedAt === undefined) return undefined;
  return since > startedAt || agent.restartCount > 0 ? Math.max(since, startedAt) : undefined;
}
