import type { Cause } from "#api/status/causes.ts";
import { findInvalidValue, type GateValues } from "#machines/workflow-action/gate-outputs.ts";
import type { GateOutput } from "../plan.ts";

type Declared = ReadonlyMap<string, GateOutput>;
type Values = Readonly<Record<string, string>>;

export type GateOutputs =
  | { readonly ok: true; readonly outputs: Record<string, string> }
  | { readonly ok: false; readonly message: string; readonly causes: Cause[] };

/** Pairs each declared output with its supplied value, or else with its default. */
export const gateValues = (declared: Declared, supplied: Values): GateValues["outputs"] =>
  [...declared].map(([name, { default: fallback, options }]) => ({
    name,
    value: Object.hasOwn(supplied, name) ? supplied[name] : fallback,
    options,
  }));

export const valuesByName = (outputs: GateValues["outputs"]): Record<string, string> =>
  Object.fromEntries(outputs.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])));

/**
 * Returns the outputs of a resumed gate, using defaults for values that were not supplied. Fails if a value is missing
 * or unexpected.
 *
 * @param gate the gate's name, for messages
 */
export function gateOutputs(gate: string, declared: Declared, supplied: Values = {}): GateOutputs {
  const outputs = gateValues(declared, supplied);
  const problem = findInvalidValue({ gate, outputs }, Object.keys(supplied));
  return problem ? { ok: false, ...problem } : { ok: true, outputs: valuesByName(outputs) };
}
