/** Carries settings over to the next deployment of a function's code, so that an omitted option changes nothing. */
import type { RunSpec } from "#api/kinds/run.ts";

/** Each deployment sets these fields again. */
const replacedFields = ["runtime", "source", "mode", "env", "resources"];
const replacedFunctionFields = ["handler", "installDependencies", "idleTimeoutSeconds"];
/** The fields that a function Run supports, and a Function does not. */
const runOnlyFields = ["workspace", "timeout", "termination", "retryPolicy", "ttlSecondsAfterFinished"] as const;

const without = <T extends object>(fields: T | undefined, names: readonly string[]): Partial<T> =>
  Object.fromEntries(Object.entries(fields ?? {}).filter(([name]) => !names.includes(name))) as Partial<T>;

/** A function that has no other Runtime uses one of these, depending on the language of its code. */
const defaultRuntimes = ["python", "node", "bash"];

/** Returns the Runtime for a deployment that specifies none, or undefined if the language selects it. */
export const keptRuntime = (before: RunSpec | undefined): string | undefined =>
  before === undefined || defaultRuntimes.includes(before.runtime) ? undefined : before.runtime;

/**
 * Adds the settings that the deployment omits.
 *
 * @param removeEnv the names of the variables that must not be kept
 */
export function withKeptSettings(spec: RunSpec, before: RunSpec | undefined, removeEnv: readonly string[]): RunSpec {
  if (before === undefined || spec.mode?.function === undefined) return spec;

  // A variable keeps its position, because another order would create a revision.
  const kept = (before.env ?? []).filter(({ name }) => !removeEnv.includes(name));
  const env = [...new Map([...kept, ...(spec.env ?? [])].map((one) => [one.name, one])).values()];
  const resources = { ...before.resources, ...spec.resources };
  return {
    ...without(before, [...replacedFields, ...runOnlyFields]),
    ...spec,
    mode: { function: { ...without(before.mode?.function, replacedFunctionFields), ...spec.mode.function } },
    ...(env.length > 0 && { env }),
    ...(Object.keys(resources).length > 0 && { resources }),
  };
}
