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

/** Warns about the settings of the previous deployment that the new deployment removes. */
export function removalWarnings(before: RunSpec | undefined, after: RunSpec): string[] {
  const removed = before === undefined ? [] : settingsMissingFrom(after, before);
  if (removed.length === 0) return [];

  return [`this deployment removes earlier settings: ${removed.join(", ")}. To keep them, deploy again with them.`];
}
