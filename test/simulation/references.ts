import type { ReferenceKind } from "#api/runtimes/pod-layout.ts";
import type { References } from "#runtime/references/port.ts";

/** The only Secret and ConfigMap of the simulation. Their values are short enough to be allowed in outputs. */
export const simulatedObjects: { readonly name: string } & Record<ReferenceKind, Readonly<Record<string, string>>> = {
  name: "settings",
  Secret: { first: "s3cr3t1", second: "s3cr3t2" },
  ConfigMap: { first: "config1", second: "config2" },
};

export const simulatedReferences: References = {
  async read(kind, name) {
    if (name !== simulatedObjects.name) return undefined;
    return new Map(Object.entries(simulatedObjects[kind]).map(([key, value]) => [key, Buffer.from(value)]));
  },
  secretValues: async () => Object.values(simulatedObjects.Secret).map((value) => Buffer.from(value)),
};
