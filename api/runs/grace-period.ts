/**
 * The time between SIGTERM and SIGKILL for a task. Every wait allows for the default, and adds a period that a Runtime
 * sets.
 */
import { parseDuration } from "#util/duration.ts";
import type { RuntimeSpec } from "../kinds/runtime.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";

export const gracePeriodBounds = { minMs: 2000, maxMs: 600_000 };

/** Returns the grace period that a Runtime sets, in milliseconds. */
export const gracePeriodOf = (spec: Pick<RuntimeSpec, "terminationGracePeriod"> | undefined): number | undefined =>
  parseDuration(spec?.terminationGracePeriod);

/** Returns the longest grace period that is set on these Pods, or 0. A Pod can be older than its Runtime's spec. */
export function longestGracePeriod(pods: readonly (Pick<KubeObject, "metadata"> | undefined)[]): number {
  const periods = pods.map((pod) => parseDuration(pod?.metadata.annotations?.[annotations.gracePeriod]) ?? 0);
  return Math.min(gracePeriodBounds.maxMs, Math.max(0, ...periods));
}
