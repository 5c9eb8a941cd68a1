import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { SimulatedUser } from "./user.ts";

/** The pools of the simulation: two that share an artifact store, and one without. */
export const pools = {
  large: { replicas: 2, capacity: { runs: 3, gpu: 1 }, store: true },
  small: { replicas: 1, capacity: { runs: 2 }, store: true },
  bare: { replicas: 1, capacity: { runs: 2 }, store: false },
} as const;
export type PoolName = keyof typeof pools;
export const poolNames = Object.keys(pools) as PoolName[];

export const claimName = "artifacts";
export const otherClaimName = "other-artifacts";

export const storeIn = (volumeClaimName: string) =>
  ({ driver: "Filesystem", filesystem: { volumeClaimName } }) as const;

function specOf(name: PoolName, drainSeconds: number): RuntimeSpec {
  const { replicas, capacity, store } = pools[name];
  return {
    replicas,
    capacity: { resources: { ...capacity } },
    drain: { timeout: `${drainSeconds}s` },
    rollout: { waitTimeout: `${drainSeconds}s` },
    template: { spec: { containers: [{ name: "runtime", image: "bash:5" }] } },
    ...(store ? { artifactStore: storeIn(claimName) } : {}),
    // `useSaving` turns saving on, so that the other simulations also cover the loss of files.
    saveWorkspaces: false,
  };
}

export async function createClaim(user: SimulatedUser, name = claimName): Promise<void> {
  const spec = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
  await user.create(persistentVolumeClaims, { metadata: { name }, spec });
}

export async function createPool(user: SimulatedUser, name: PoolName, autoscaling = false): Promise<void> {
  const { random } = user;
  const spec = specOf(name, random.int(5, 40));
  // Without `minReplicas`, changes to `replicas` move the minimum.
  const scaled = autoscaling && {
    replicas: 0,
    autoscaling: {
      maxReplicas: random.int(3, 5),
      spareSlots: random.pick([0, 0, 1]),
      idleTimeout: `${random.int(1, 8)}s`,
    },
  };
  await user.create(runtimes, { metadata: { name }, spec: { ...spec, ...scaled } });
}

/** Changes the number of Pods, possibly to zero. */
export async function scalePool(user: SimulatedUser): Promise<void> {
  const runtime = user.any(runtimes);
  if (runtime === undefined) return;

  await user.patch(runtimes, runtime.metadata.name, { spec: { replicas: user.random.int(0, 3) } });
}

/** Changes the template, which replaces all Pods. */
export async function changePool(user: SimulatedUser): Promise<void> {
  const runtime = user.any(runtimes);
  if (runtime === undefined) return;

  const container = { name: "runtime", image: `bash:${user.name("5")}` };
  await user.patch(runtimes, runtime.metadata.name, { spec: { template: { spec: { containers: [container] } } } });
}

/** Adds, changes or removes the artifact store, so that the Pods have different stores until the rollout ends. */
export async function changeStore(user: SimulatedUser, name: PoolName): Promise<void> {
  const artifactStore = user.random.pick([storeIn(claimName), storeIn(otherClaimName), null]);
  await user.patch(runtimes, name, { spec: { artifactStore } });
}

/** Changes the capacity of each Pod, which replaces all Pods. */
export async function resizePool(user: SimulatedUser): Promise<void> {
  const runtime = user.any(runtimes);
  if (runtime === undefined) return;

  const resources = { runs: user.random.int(1, 4) };
  await user.patch(runtimes, runtime.metadata.name, { spec: { capacity: { resources } } });
}

/** Deletes or recreates the one pool that no workflow needs for artifacts. */
export async function togglePool(user: SimulatedUser): Promise<void> {
  if (user.cluster.object(runtimes, "bare") === undefined) await createPool(user, "bare");
  else await user.delete(runtimes, "bare");
}

/** At the end, usually gives every existing pool at least one Pod. */
export async function reopenPools(user: SimulatedUser): Promise<void> {
  for (const { metadata, spec } of user.cluster.objects(runtimes)) {
    if (spec.replicas === 0 && user.random.chance(0.7))
      await user.patch(runtimes, metadata.name, { spec: { replicas: 1 } });
  }
}
