import { type Cause, causes } from "#api/status/causes.ts";
import type { GateOutput } from "../plan.ts";

export type GateOutputs =
  | { readonly ok: true; readonly outputs: Record<string, string> }
  | { readonly ok: false; readonly message: string; readonly causes: Cause[] };

/**
 * Returns the outputs of a resumed gate, using defaults for values that were not supplied. Fails if a value is missing
 * or unexpected.
 *
 * @param gate the gate's name, for messages
 */
export function gateOutputs(
  gate: string,
  declared: ReadonlyMap<string, GateOutput>,
  supplied: Readonly<Record<string, string>> = {},
): GateOutputs {
  const names = [...declared.keys()];
  const unknown = Object.keys(supplied).find((name) => !declared.has(name));
  if (unknown !== undefined) {
    const hint = names.length === 0 ? "it has no outputs" : `its outputs are ${names.join(", ")}`;
    return {
      ok: false,
      message: `gate ${gate} does not expect the output "${unknown}": ${hint}`,
      ...causes({ Gate: gate }),
    };
  }
  const outputs: Record<string, string> = {};
  for (const [name, { default: fallback, options }] of declared) {
    const value = Object.hasOwn(supplied, name) ? supplied[name] : fallback;
    const details = causes({ Gate: gate, GateOutput: name.slice(0, 256) });
    if (value === undefined) {
      return {
        ok: false,
        message: `gate ${gate} requires a value for the output "${name}", which has no default`,
        ...details,
      };
    }
    if (options !== undefined && !options.includes(value)) {
      return {
        ok: false,
        message: `gate ${gate}: "${value}" is not a valid value for the output "${name}"; choose one of ${options.join(", ")}`,
        ...details,
      };
    }
    outputs[name] = value;
  }
  return { ok: true, outputs };
}
