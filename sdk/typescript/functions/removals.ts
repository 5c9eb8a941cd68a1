/** Describes what a command removes besides the previous code. */
import type { RunSpec } from "#api/kinds/run.ts";

/** Names the settings of a spec. Values are left out, because they may be confidential. */
function settingsOf(spec: RunSpec): string[] {
  const { env = [], mode, resources, source: _source, termination: _termination, ...fields } = spec;
  const named = Object.entries({ ...mode?.function, ...fields }).filter(
    // The clients set installDependencies for every folder.
    ([key, value]) => value !== undefined && !(key === "installDependencies" && value),
  );
  return [
    ...env.map(({ name }) => `variable ${name}`),
    ...Object.keys(resources?.requests ?? {}).map((name) => `${name} request`),
    ...Object.keys(resources?.limits ?? {}).map((name) => `${name} limit`),
    ...named.map(([key]) => key),
  ];
}

/** Names the settings of `spec` that `other` does not have. */
export function settingsMissingFrom(other: RunSpec, spec: RunSpec): string[] {
  const otherSettings = new Set(settingsOf(other));
  return settingsOf(spec).filter((setting) => !otherSettings.has(setting));
}

/** A deployment that specifies no Runtime uses one of these, depending on the language. */
const defaultRuntimes = ["python", "node", "bash"];

/** Warns about the settings of the previous deployment that the new deployment does not repeat. */
export function removalWarnings(before: RunSpec | undefined, after: RunSpec): string[] {
  if (before === undefined) return [];

  const warnings: string[] = [];
  const removed = settingsMissingFrom(after, before);
  if (removed.length > 0)
    warnings.push(
      `this deployment removes earlier settings: ${removed.join(", ")}. To keep them, deploy again with them.`,
    );
  if (defaultRuntimes.includes(after.runtime) && !defaultRuntimes.includes(before.runtime))
    warnings.push(
      `this deployment moves the function from Runtime ${before.runtime} to the default Runtime ${after.runtime}. To move it back, deploy again and specify Runtime ${before.runtime}.`,
    );
  return warnings;
}
