import type { Run } from "../kinds/run.ts";
import type { EnvVar } from "../kinds/run-inputs.ts";
import type { RuntimeSpec } from "../kinds/runtime.ts";
import type { FieldError } from "../kubernetes/field-error.ts";
import type { ReferenceKind } from "../runtimes/pod-layout.ts";
import { identityKey, offeredIdentityKeys } from "../runtimes/program-identity.ts";
import { sharedOf } from "./spec.ts";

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
    if (valueFrom) found.push(...referencesIn(valueFrom, `spec.env[${index}].valueFrom`));
  }

  for (const [index, { valueFrom }] of (spec.install?.env ?? []).entries()) {
    if (valueFrom) found.push(...referencesIn(valueFrom, `spec.install.env[${index}].valueFrom`));
  }

  return found;
}

export type ValueFrom = NonNullable<EnvVar["valueFrom"]>;

/** Returns the object that a `valueFrom` refers to. */
export function referencesIn({ secretKeyRef, configMapKeyRef }: ValueFrom, path: string): Reference[] {
  if (secretKeyRef) return [{ kind: "Secret", name: secretKeyRef.name, path: `${path}.secretKeyRef.name` }];
  return configMapKeyRef
    ? [{ kind: "ConfigMap", name: configMapKeyRef.name, path: `${path}.configMapKeyRef.name` }]
    : [];
}

/** Runs may use only the Secrets and ConfigMaps that the Runtime lists. */
export function unlistedErrors(
  references: readonly Reference[],
  runtimeName: string,
  runtime: RuntimeSpec,
): FieldError[] {
  return references
    .filter((reference) => !isListed(runtime, reference))
    .map(({ kind, name, path }) => ({
      path,
      message: `Runtime ${runtimeName} does not list ${kind} ${name}`,
      advice: `Add it to spec.${listedIn[kind]} of the Runtime, or use a ${kind} that is already listed.`,
      type: "FieldValueForbidden",
    }));
}

/** Whether the Runtime's Runs may refer to the object. */
function isListed(runtime: Pick<RuntimeSpec, "secrets" | "configMaps">, { kind, name }: Reference): boolean {
  return (runtime[listedIn[kind]] ?? []).includes(name);
}

/** Returns `Secret/NAME` or `ConfigMap/NAME`. */
export const referenceKey = ({ kind, name }: Pick<Reference, "kind" | "name">): string => `${kind}/${name}`;

/**
 * Returns the {@link referenceKey} of every object that the Runtime's Runs may refer to, and the keys of its identity.
 */
export function listedKeys(runtime: Pick<RuntimeSpec, "secrets" | "configMaps" | "identity">): string[] {
  const objects = (["Secret", "ConfigMap"] as const).flatMap((kind) =>
    (runtime[listedIn[kind]] ?? []).map((name) => referenceKey({ kind, name })),
  );
  return [...objects, ...offeredIdentityKeys(runtime.identity)];
}

/** Returns the {@link listedKeys} that a Run needs, sorted. */
export function requiredKeys(run: Pick<Run, "spec">): string[] {
  const { identity } = run.spec;
  const masked = (sharedOf(run.spec)?.maskedKeys ?? []).map(({ name }) => ({ kind: "Secret" as const, name }));
  return [
    ...new Set([...referencesOf(run), ...masked].map(referenceKey)),
    ...(identity ? [identityKey(identity)] : []),
  ].sort();
}
