import type { Run } from "./kinds/run.ts";
import type { RuntimeSpec } from "./kinds/runtime.ts";
import type { ReferenceKind } from "./pod-layout.ts";
import { identityKey, offeredIdentityKeys } from "./program-identity.ts";

/** A Secret or ConfigMap that a Run names. */
export interface Reference {
  readonly kind: ReferenceKind;
  readonly name: string;
  /** Path of the field that names it. */
  readonly path: string;
}

/** For each kind, the Runtime field that lists the objects that Runs may refer to. */
export const listedIn = { Secret: "secrets", ConfigMap: "configMaps" } as const satisfies Record<ReferenceKind, string>;

/** Returns every object that a Run refers to. */
export function referencesOf({ spec }: Pick<Run, "spec">): readonly Reference[] {
  const found: Reference[] = [];
  const credentials = spec.source?.credentialsSecretName;
  if (credentials !== undefined) {
    found.push({ kind: "Secret", name: credentials, path: "spec.source.credentialsSecretName" });
  }
  for (const [index, { valueFrom }] of (spec.env ?? []).entries()) {
    const at = `spec.env[${index}].valueFrom`;
    const { secretKeyRef, configMapKeyRef } = valueFrom ?? {};
    if (secretKeyRef) found.push({ kind: "Secret", name: secretKeyRef.name, path: `${at}.secretKeyRef.name` });
    if (configMapKeyRef) {
      found.push({ kind: "ConfigMap", name: configMapKeyRef.name, path: `${at}.configMapKeyRef.name` });
    }
  }
  return found;
}

/** Whether the Runtime's Runs may refer to the object. */
export function isListed(runtime: Pick<RuntimeSpec, "secrets" | "configMaps">, { kind, name }: Reference): boolean {
  return (runtime[listedIn[kind]] ?? []).includes(name);
}

/** Returns `Secret/NAME` or `ConfigMap/NAME`. */
export const referenceKey = ({ kind, name }: Pick<Reference, "kind" | "name">): string => `${kind}/${name}`;

/** Returns the {@link referenceKey} of every object that the Runtime's Runs may refer to, and the keys of its identity. */
export function listedKeys(runtime: Pick<RuntimeSpec, "secrets" | "configMaps" | "identity">): string[] {
  const objects = (["Secret", "ConfigMap"] as const).flatMap((kind) =>
    (runtime[listedIn[kind]] ?? []).map((name) => referenceKey({ kind, name })),
  );
  return [...objects, ...offeredIdentityKeys(runtime.identity)];
}

/** Returns the {@link listedKeys} that a Run needs, sorted. */
export function requiredKeys(run: Pick<Run, "spec">): string[] {
  const { identity } = run.spec;
  return [...new Set(referencesOf(run).map(referenceKey)), ...(identity ? [identityKey(identity)] : [])].sort();
}
