import { describeStore } from "#api/artifacts/store-location.ts";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { listedKeys } from "#api/runs/references.ts";
import { currentAgentVersion } from "#api/runtimes/agent-version.ts";

/**
 * How long a workspace waits for an up-to-date Pod. A quota or a full cluster may prevent such a Pod from ever
 * starting.
 */
export const maxUpdateWaitMs = 120_000;

/** What a Pod provides to its Runs, or what a Runtime's spec requires it to provide. */
export interface PodFeatures {
  readonly agentVersion: number;
  /** Keys of the Secrets and ConfigMaps that Runs can refer to. */
  readonly references: readonly string[];
  /** The location of the artifact store. */
  readonly store?: string | undefined;
  /** The Pod is ready only if it confines its Runs. */
  readonly requiresConfinement?: true;
  /** The ServiceAccount whose tokens programs can get. */
  readonly serviceAccountName?: string | undefined;
}

export function desiredFeatures(spec: RuntimeSpec): PodFeatures {
  return {
    agentVersion: currentAgentVersion,
    references: listedKeys(spec),
    store: describeStore(spec.artifactStore),
    ...(spec.confinement === "Required" && { requiresConfinement: true }),
    serviceAccountName: spec.identity?.serviceAccountName,
  };
}

/**
 * Whether a Pod provides everything that its Runtime specifies. The Runs of a bound workspace cannot wait for a newer
 * Pod.
 */
export function isUpToDate(pod: PodFeatures, desired: PodFeatures): boolean {
  return (
    pod.agentVersion >= desired.agentVersion &&
    pod.store === desired.store &&
    (!desired.requiresConfinement || pod.requiresConfinement === true) &&
    pod.serviceAccountName === desired.serviceAccountName &&
    desired.references.every((key) => pod.references.includes(key))
  );
}
