import { annotations } from "#api/labels.ts";
import { diskReportOf } from "#controllers/agent-reports.ts";
import { hasDiskPressure } from "#controllers/pods.ts";
import type { Lease, Pod } from "#kube/builtin.ts";
import type { PoolChange, PoolPod } from "./observe.ts";

/** Copies the disk pressure that agents report to their Pods, where the scheduler and users see it. */
export function markDiskPressure(pods: readonly PoolPod[], leaseOf: (pod: Pod) => Lease | undefined): PoolChange[] {
  return pods.flatMap(({ pod }) => {
    const { pressure } = diskReportOf(leaseOf(pod), pod.metadata.uid);
    if (pressure === hasDiskPressure(pod)) return [];
    return [{ kind: "annotate", pod, annotations: { [annotations.diskPressure]: pressure ? "true" : null } }];
  });
}
