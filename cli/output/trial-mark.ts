import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";

/** Marks a trial in the column of its Workflow. The mark has no space, so scripts can still split the row. */
export function withTrialMark(cell: string, header: string | undefined, object: KubeObject | undefined): string {
  return header === "WORKFLOW" && object?.metadata.labels?.[labels.trial] === "true" ? `${cell}(trial)` : cell;
}
