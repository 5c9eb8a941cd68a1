/** The variables and resources of a program, which tasks, sessions, functions and Batches accept in the same form. */
import type { RunSpec } from "#api/kinds/run.ts";
import type { EnvVar } from "#api/kinds/run-inputs.ts";

type Resources = NonNullable<RunSpec["resources"]>;

/**
 * Environment variables by name. To read a Secret or a ConfigMap that the Runtime lists, use a value such as
 * `{ valueFrom: { secretKeyRef: { name: "db", key: "password" } } }`.
 */
export type Variables = Readonly<Record<string, string | { readonly valueFrom: NonNullable<EnvVar["valueFrom"]> }>>;

/** What a program reserves, and what it can use at most. */
export interface ResourceOptions {
  /** The amounts to reserve from the Runtime's `capacity`, such as `{ memory: "2Gi" }`. Default: one slot. */
  readonly requests?: Resources["requests"] | undefined;
  /** The `memory`, `disk` and `processes` that the program can use. Default: the Runtime's `defaultLimits`. */
  readonly limits?: Resources["limits"] | undefined;
}

/** Converts variables to the form of a spec. @throws TypeError if a value is an object without `valueFrom` */
export function envOf(variables: Variables | readonly EnvVar[]): EnvVar[] {
  if (Array.isArray(variables)) return variables;
  return Object.entries(variables as Variables).map(([name, value]) => {
    if (typeof value !== "object" || value === null) return { name, value };
    if (value.valueFrom !== undefined) return { name, valueFrom: value.valueFrom };

    const example = '{ valueFrom: { secretKeyRef: { name: "db", key: "password" } } }';
    throw new TypeError(`env.${name} must be a string, or a reference such as ${example}`);
  });
}

/** Returns the field `resources` of a spec, if there is one. @throws TypeError if `other` sets the same field */
export function resourcesOf({ requests, limits }: ResourceOptions, other?: Resources): Pick<RunSpec, "resources"> {
  const repeated = (requests && other?.requests && "requests") || (limits && other?.limits && "limits");
  if (repeated) throw new TypeError(`${repeated} cannot be combined with resources.${repeated}; set only one of them`);
  if (!requests && !limits && !other) return {};
  return { resources: { ...other, ...(requests && { requests }), ...(limits && { limits }) } };
}
