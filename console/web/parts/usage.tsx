import type { Run } from "#api/kinds/run.ts";
import { formatDuration } from "#util/duration.ts";
import { sizeOf } from "../model/sizes.ts";

/** The CPU time and peak memory of a finished Run. */
export function Usage({ of }: { readonly of: Run | undefined }) {
  const { usage } = of?.status ?? {};
  if (usage === undefined) return null;
  return (
    <span class="dim">
      CPU time {formatDuration(usage.cpuMilliseconds)}, peak memory {sizeOf(usage.peakMemoryBytes)}
    </span>
  );
}
