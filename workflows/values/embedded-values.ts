import type { EnvVar } from "#api/kinds/run-inputs.ts";
import { canSpanLines, multilineFields } from "#util/injected-entries.ts";
import type { ContextValues } from "../expressions/evaluate.ts";

/** Matches a line that a script could append to `$KRUNTIME_ENV`, `$KRUNTIME_OUTPUTS` or `$KRUNTIME_PATH` as it is. */
const entryStart = /^(?:[^\s=<]+(?:=|<<)|\/)/m;

/**
 * The agent lets a script append a whole variable as a list of entries. In a variable such as
 * `TITLE=${{ inputs.title }}`, the title must still not add an entry. This function returns such parts as additional
 * variables, because the agent checks every variable.
 */
export function embeddedValues(variables: readonly EnvVar[], scopes: () => readonly ContextValues[]): EnvVar[] {
  const passed = variables.flatMap(({ value }) => value ?? []);
  const lists = passed.filter((value) => canSpanLines(value) && entryStart.test(value));
  if (lists.length === 0) return [];

  const sources = scopes().flatMap(({ inputs, needs, steps, matrix }) => stringsIn([inputs, needs, steps, matrix]));
  const isInList = (part: string): boolean => lists.some((list) => list.includes(part));
  return [...new Set(sources)]
    .filter((value) => canSpanLines(value) && !passed.includes(value))
    .filter((value) => isInList(value) || multilineFields(value).some(isInList))
    .map((value, index) => ({ name: `KRT_EMBEDDED_${index + 1}`, value }));
}

export function stringsIn(value: unknown): string[] {
  return typeof value === "string" ? [value] : Object.values(value ?? {}).flatMap(stringsIn);
}
