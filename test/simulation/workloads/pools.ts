import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { runtimes } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { Person } from "./person.ts";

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
  };
}

export async function createClaim(person: Person, name = claimName): Promise<void> {
  const spec = { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } };
  await person.create(persistentVolumeClaims, { metadata: { name }, spec });
}

export async function createPool(person: Person, name: PoolName, autoscaling = false): Promise<void> {
  const { dice } = person;
  const spec = specOf(name, dice.int(5, 40));
  // Without `minReplicas`, changes to `replicas` move the minimum.
  const scaled = autoscaling && {
    replicas: 0,
    autoscaling: { maxReplicas: dice.int(3, 5), spareSlots: dice.pick([0, 0, 1]), idleTimeout: `${dice.int(1, 8)}s` },
  };
  await person.create(runtimes, { metadata: { name }, spec: { ...spec, ...scaled } });
}

/** Changes the number of Pods, possibly to zero. */
export async function scalePool(person: Person): Promise<void> {
  const runtime = person.any(runtimes);
  if (runtime === undefined) return;
  await person.patch(runtimes, runtime.metadata.name, { spec: { replicas: person.dice.int(0, 3) } });
}

/** Changes the template, which replaces all Pods. */
export async function changePool(person: Person): Promise<void> {
  const runtime = person.any(runtimes);
  if (runtime === undefined) return;
  const container = { name: "runtime", image: `bash:${person.name("5")}` };
  await person.patch(runtimes, runtime.metadata.name, { spec: { template: { spec: { containers: [container] } } } });
}

/** Adds, changes or removes the artifact store, so that the Pods have different stores until the rollout ends. */
export async function changeStore(person: Person, name: PoolName): Promise<void> {
  const artifactStore = person.dice.pick([storeIn(claimName), storeIn(otherClaimName), null]);
  await person.patch(runtimes, name, { spec: { artifactStore } });
}

/** Changes the capacity of each Pod, which replaces all Pods. */
export async function resizePool(person: Person): Promise<void> {
  const runtime = person.any(runtimes);
  if (runtime === undefined) return;
  const resources = { runs: person.dice.int(1, 4) };
  await person.patch(runtimes, runtime.metadata.name, { spec: { capacity: { resources } } });
}

/** Deletes or recreates the one pool that no workflow needs for artifacts. */
export async function togglePool(person: Person): Promise<void> {
  if (person.world.object(runtimes, "bare") === undefined) await createPool(person, "bare");
  else await person.delete(runtimes, "bare");
}

/** At the end, usually gives every existing pool at least one Pod. */
export async function reopenPools(person: Person): Promise<void> {
  for (const { metadata, spec } of person.world.objects(runtimes)) {
    if (spec.replicas === 0 && person.dice.chance(0.7))
      await person.patch(runtimes, metadata.name, { spec: { replicas: 1 } });
  }
}
