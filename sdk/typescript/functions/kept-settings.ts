/**
 * Carries settings over to the next deployment of a function's code. They are the settings that someone else may have
 * added with kubectl, and without which the handler would fail.
 */
import type { RunSpec } from "#api/kinds/run.ts";

/** Each deployment sets these fields again. */
const replacedFields = ["runtime", "source", "mode", "env", "resources"];
const replacedFunctionFields = ["handler", "installDependencies", "parallelism", "callTimeout", "idleTimeoutSeconds"];
/** The fields that a function Run supports, and a Function does not. */
const runOnlyFields = ["workspace", "timeout", "termination", "retryPolicy", "ttlSecondsAfterFinished"] as const;

const without = <T extends object>(fields: T | undefined, names: readonly string[]): Partial<T> =>
  Object.fromEntries(Object.entries(fields ?? {}).filter(([name]) => !names.includes(name))) as Partial<T>;

/**
 * Adds the variables, the requests, and the fields that have no option.
 *
 * @param removeEnv the names of the variables that must not be kept
 */
export function withKeptSettings(spec: RunSpec, before: RunSpec | undefined, removeEnv: readonly string[]): RunSpec {
  if (before === undefined || spec.mode?.function === undefined) return spec;

  // A variable keeps its position, because another order would create a revision.
  const kept = (before.env ?? []).filter(({ name }) => !removeEnv.includes(name));
  const env = [...new Map([...kept, ...(spec.env ?? [])].map((one) => [one.name, one])).values()];
  const requests = spec.resources?.requests ?? before.resources?.requests;
  return {
    ...without(before, [...replacedFields, ...runOnlyFields]),
    ...spec,
    mode: { function: { ...without(before.mode?.function, replacedFunctionFields), ...spec.mode.function } },
    ...(env.length > 0 && { env }),
    ...(requests && { resources: { ...spec.resources, requests } }),
  };
}
