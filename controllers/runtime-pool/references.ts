import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { listedIn } from "#api/runs/references.ts";
import { type ReferenceKind, referencePaths } from "#api/runtimes/pod-layout.ts";
import type { Volume, VolumeMount } from "#kube/builtin.ts";

interface Mounted {
  readonly volume: Volume;
  readonly mount: VolumeMount;
}

/** Readable by the Pod's group, which the agent belongs to. No other container mounts it. */
const mode = 0o440;

/**
 * Mounts each Secret and ConfigMap that Runs may reference as a separate volume, because a single projected volume
 * would have to list their keys. The volumes are optional, so a Pod starts without them and picks them up when they are
 * created.
 */
export function references(spec: Pick<RuntimeSpec, "secrets" | "configMaps">): readonly Mounted[] {
  return (["Secret", "ConfigMap"] as const).flatMap((kind) =>
    // Sort the names, so that reordering the list does not change the template.
    [...(spec[listedIn[kind]] ?? [])].sort().map((name, index) => mounted(kind, name, index)),
  );
}

function mounted(kind: ReferenceKind, name: string, index: number): Mounted {
  // Volume names have a lower length limit than Secret names.
  const volume = `kruntimes-${kind.toLowerCase()}-${index}`;
  const rest = { optional: true, defaultMode: mode };
  return {
    volume:
      kind === "Secret"
        ? { name: volume, secret: { secretName: name, ...rest } }
        : { name: volume, configMap: { name, ...rest } },
    mount: { name: volume, mountPath: `${referencePaths.root}/${referencePaths[kind]}/${name}`, readOnly: true },
  };
}
