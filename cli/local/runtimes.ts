import { sharedCoresAnnotation } from "#api/batches/children.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { New } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { capacityOf } from "#api/runtimes/spec.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { waitForRuntime } from "#sdk/runs/runs.ts";
import type { Clock, Random } from "#system/ports.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { localPodMemory } from "../system/memory.ts";

/** The built-in Runtimes. A local cluster pulls no images; they matter only on a real cluster. */
const images = {
  bash: "docker.io/library/debian:bookworm-slim",
  python: "docker.io/library/python:3.13-slim",
  node: "docker.io/library/node:24-slim",
} as const;

type Name = keyof typeof images;

const names = Object.keys(images) as Name[];

export const isBuiltInRuntime = (name: unknown): name is Name => names.some((known) => known === name);

/** Namespace of these Runtimes. */
const namespace = "default";

/** The claim that holds their artifacts. */
const claim = "artifacts";

/**
 * Parses a list such as `bash,python`.
 * @throws CliError for an unknown name
 */
export function parseRuntimes(text: string): Name[] {
  return text.split(",").map((word) => {
    const found = names.find((name) => name === word.trim());
    if (found !== undefined) return found;
    throw new CliError(`unknown built-in Runtime "${word}"`, {
      advice:
        suggestion(word, names) ??
        `Choose one or more of ${names.join(",")}. To use another Runtime, apply its manifest.`,
    });
  });
}

/** Creates the missing Runtimes. Resolves when each Runtime has a ready Pod, or when the signal is aborted. */
export async function provideRuntimes(
  wanted: readonly Name[],
  deps: { readonly client: Client; readonly clock: Clock; readonly random: Random },
  signal: AbortSignal,
): Promise<void> {
  if (wanted.length === 0) return;

  const { client } = deps;
  await ignoreAlreadyExists(() => client.of(persistentVolumeClaims).create(artifactClaim(namespace)));
  for (const name of wanted) await ignoreAlreadyExists(() => client.of(runtimes).create(runtimeOf(name, namespace)));
  for (const name of wanted) await addMemory(client, name);
  await Promise.all(wanted.map((name) => waitForRuntime(name, { ...deps, namespace }, signal)));
}

/** Migrates stored data: the built-in Runtimes in a state directory of 0.3.0 offer no memory. */
async function addMemory(client: Client, name: Name): Promise<void> {
  const { metadata, spec } = await client.of(runtimes).get({ name, namespace });
  const isBuiltIn = metadata.annotations?.[sharedCoresAnnotation] !== undefined;
  if (!isBuiltIn || capacityOf(spec)?.memory !== undefined) return;

  await client.of(runtimes).patch(metadata, { spec: { capacity: { resources: { memory: localPodMemory() } } } });
}

async function ignoreAlreadyExists(create: () => Promise<unknown>): Promise<void> {
  try {
    await create();
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}

export const artifactClaim = (namespace: string) => ({
  metadata: { name: claim, namespace },
  spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
});

export function runtimeOf(name: Name, namespace: string): New<Runtime> {
  // As in the Python images. Otherwise, a running script shows no output, and a stopped script loses it.
  const env = [{ name: "PYTHONUNBUFFERED", value: "1" }];
  const container = { name: "runtime", image: images[name], env };

  return {
    metadata: { name, namespace, annotations: { [sharedCoresAnnotation]: String(navigator.hardwareConcurrency) } },
    spec: {
      replicas: 1,
      autoscaling: { maxReplicas: 8 },
      isolatedPods: { max: 32 },
      capacity: { resources: { runs: 4, memory: localPodMemory() } },
      server: { type: "Injected", interpreter: name },
      template: { spec: { containers: [container] } },
      artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: claim } },
    },
  };
}
