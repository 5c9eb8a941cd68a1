import { parseDuration } from "#util/duration.ts";
import type { RunSpec } from "../kinds/run.ts";
import type { Runtime, RuntimeSpec } from "../kinds/runtime.ts";
import { type Amounts, amountOf, amountsOf, formatAmount, type Quantities } from "../kubernetes/quantity.ts";
import { ceilingOf, defaultRuns, largestOf, reservedBy, type Sizing, settingOf } from "./sizes.ts";

/** Accessors for a Runtime's spec, with defaults applied. */

/** The default drain timeout: five minutes. */
export const defaultDrainMs = 300_000;

type CapacitySpec = Partial<Pick<RuntimeSpec, "autoscaling" | "capacity" | "template">>;

/**
 * Returns the logical capacity of a shared Pod of the template. By default, it has `runs: 2`, and the memory limit of
 * the runtime container as `memory`. Of the resources in `autoscaling.maxResources`, it offers what it requests.
 * Returns `undefined` if an amount is invalid, which admission rejects.
 */
export function capacityOf(spec: CapacitySpec): Amounts | undefined {
  const container = spec.template?.spec.containers[0] as { resources?: { limits?: Quantities } } | undefined;
  const memory = amountOf("memory", container?.resources?.limits?.memory ?? 0);
  return amountsOf({
    runs: defaultRuns,
    ...(memory ? { memory } : {}),
    ...reservedBy(spec),
    ...spec.capacity?.resources,
  });
}

/** An isolated Pod has no neighbours, so the sizes of shared Pods do not apply to it. */
export const isolatedCapacityOf = ({ autoscaling: _, ...spec }: CapacitySpec): Amounts | undefined => capacityOf(spec);

export const sizingOf = (spec: CapacitySpec): Sizing => ({
  capacity: capacityOf(spec) ?? {},
  ceiling: ceilingOf(spec),
});

/** Returns why even the largest shared Pod of the Runtime is too small for the requests, or `undefined` if they fit. */
export function whyNeverFits(work: Pick<RunSpec, "resources">, runtime: Runtime | undefined): string | undefined {
  if (runtime === undefined || work.resources?.requests === undefined) return undefined;

  const capacity = new Map(Object.entries(largestOf(sizingOf(runtime.spec))));
  for (const [name, amount] of Object.entries(amountsOf(work.resources.requests) ?? {})) {
    const available = capacity.get(name) ?? 0;
    if (amount <= available) continue;

    const setting = settingOf(name, runtime.spec);
    const detail =
      available === 0
        ? `no ${name}; remove the request, or set ${setting}`
        : `${formatAmount(name, available)}; request less, or raise ${setting}`;
    return `the request for ${name} ${formatAmount(name, amount)} can never fit, because a Pod of Runtime ${runtime.metadata.name} offers ${detail}`;
  }

  return undefined;
}

/** Returns the number of warm Pods in the pool. */
export function replicasOf(spec: Pick<RuntimeSpec, "replicas">): number {
  return spec.replicas ?? 1;
}

/** The default idle timeout: five minutes. */
const defaultIdleMs = 300_000;

export interface Autoscaling {
  readonly minReplicas: number;
  readonly maxReplicas: number;
  readonly spareSlots: number;
  readonly idleTimeoutMs: number;
}

/** Returns the autoscaling settings, or `undefined` if the pool has a fixed size. */
export function autoscalingOf(spec: Pick<RuntimeSpec, "autoscaling" | "replicas">): Autoscaling | undefined {
  if (spec.autoscaling === undefined) return undefined;

  const { minReplicas = replicasOf(spec), maxReplicas, spareSlots = 0, idleTimeout } = spec.autoscaling;
  return { minReplicas, maxReplicas, spareSlots, idleTimeoutMs: parseDuration(idleTimeout) ?? defaultIdleMs };
}

/** Returns the number of Pods that the pool should have now. */
export const desiredReplicasOf = ({ spec, status }: Pick<Runtime, "spec" | "status">): number =>
  spec.autoscaling === undefined
    ? replicasOf(spec)
    : (status?.desiredReplicas ?? spec.autoscaling.minReplicas ?? replicasOf(spec));

/** Returns how many of a pool's Pods a rollout may remove before their replacements are ready. */
export function maxUnavailableOf({ rollout }: Pick<RuntimeSpec, "rollout">, pods: number): number {
  const { maxUnavailable = 1 } = rollout ?? {};
  return typeof maxUnavailable === "number"
    ? maxUnavailable
    : Math.ceil((Number.parseInt(maxUnavailable, 10) * pods) / 100);
}

/** Returns how long a Pod that is being replaced may keep its work, in milliseconds. */
export function drainTimeoutOf(spec: Pick<RuntimeSpec, "drain">): number {
  return parseDuration(spec.drain?.timeout) ?? defaultDrainMs;
}

/** Returns how long a rollout or a scale-down waits for the tasks and workspaces of a Pod, in milliseconds. */
export function waitTimeoutOf(spec: Pick<RuntimeSpec, "drain" | "rollout">): number {
  return Math.max(parseDuration(spec.rollout?.waitTimeout) ?? 6 * 3_600_000, drainTimeoutOf(spec));
}

/**
 * Returns the space for stored logs in a Runtime's artifact store, in bytes, or 0 if logs are not stored. The default
 * leaves most of a small claim for artifacts.
 */
export const logBudgetOf = ({ artifactStore }: RuntimeSpec): number =>
  artifactStore === undefined ? 0 : (artifactStore.logBudgetBytes ?? 256 * 1024 * 1024);

/** A Runtime that has a store saves its workspaces unless it opts out. A missing Runtime saves nothing. */
export const savesWorkspaces = (spec: RuntimeSpec | undefined): boolean =>
  spec?.artifactStore !== undefined && spec.saveWorkspaces !== false;

/** Returns 0 if the Runtime does not save the files of failed jobs. */
export const failedJobBudgetOf = (spec: RuntimeSpec): number =>
  savesWorkspaces(spec) ? (spec.artifactStore?.failedJobBudgetBytes ?? 2 * 1024 ** 3) : 0;

/**
 * Returns the number of warm isolated Pods and the maximum number. The default maximum allows a replacement for each
 * warm Pod.
 */
export function isolatedPodsOf(spec: Pick<RuntimeSpec, "isolatedPods" | "replicas" | "autoscaling">): {
  warm: number;
  max: number;
} {
  const { warm = 0, max = (spec.autoscaling?.maxReplicas ?? replicasOf(spec)) + 2 * warm } = spec.isolatedPods ?? {};
  return { warm, max };
}
