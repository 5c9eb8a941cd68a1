import type { Run } from "#api/kinds/run.ts";
import { formatDuration } from "#util/duration.ts";
import { useObject } from "../live/objects.ts";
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

/** Reads the usage from the step's Run, because the status of a WorkflowRun must stay small. */
export function StepUsage({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  return <Usage of={useObject<Run>({ resource: "runs", namespace, name }).object} />;
}
