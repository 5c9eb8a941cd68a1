import { annotations } from "#api/labels.ts";
import { diskReportOf } from "#controllers/agent-reports.ts";
import { hasDiskPressure } from "#controllers/pods.ts";
import type { Lease, Pod } from "#kube/builtin.ts";
import type { PoolChange, PoolPod } from "./observe.ts";

/** Copies the disk pressure and free space that agents report to their Pods, where the scheduler and users see it. */
export function markDiskPressure(pods: readonly PoolPod[], leaseOf: (pod: Pod) => Lease | undefined): PoolChange[] {
  return pods.flatMap(({ pod }) => {
    const { pressure, space } = diskReportOf(leaseOf(pod), pod.metadata.uid);
    const marks = {
      ...(pressure !== hasDiskPressure(pod) && { [annotations.diskPressure]: pressure ? "true" : null }),
      ...(space !== pod.metadata.annotations?.[annotations.diskSpace] && { [annotations.diskSpace]: space ?? null }),
    };
    return Object.keys(marks).length === 0 ? [] : [{ kind: "annotate", pod, annotations: marks }];
  });
}
