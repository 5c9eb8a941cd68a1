import type { CelRule } from "#api/schema/kind.ts";
import { kindLifecycles } from "../index.ts";
import { describe } from "../lib/describe.ts";
import { transitionRule } from "../lib/transition-rules.ts";
import { released } from "../released.ts";

/** Returns the `status` rule of each kind whose phase is the state of a statechart. */
export function statusRules(): Readonly<Record<string, CelRule>> {
  return Object.fromEntries(
    kindLifecycles.map(({ kind, name, machine }) => [
      kind,
      transitionRule(describe(machine), released.charts[name]?.table),
    ]),
  );
}
