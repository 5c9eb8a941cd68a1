import { parseTime } from "#util/time.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";

/** Users can set the annotation, so it must not turn off an administrator's retention. */
const maxKeepMs = 30 * 86_400_000;

/**
 * Returns the time before which a WorkflowRun must not be deleted automatically, in milliseconds since the epoch. The
 * run of a webhook is the only record of its delivery, so a duplicate is recognized only while the run exists.
 */
export function keepUntil({ metadata }: KubeObject): number {
  const requested = parseTime(metadata.annotations?.[annotations.keepUntil]) ?? 0;
  return Math.min(requested, (parseTime(metadata.creationTimestamp) ?? 0) + maxKeepMs);
}
