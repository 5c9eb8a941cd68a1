/** Describes what a command removes besides the previous code. */
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";

/** Names the settings of a spec. Values are left out, because they may be confidential. */
function settingsOf({ env = [], mode, source: _source, termination: _termination, ...fields }: RunSpec): string[] {
  const named = Object.entries({ ...mode?.function, ...fields }).filter(
    // The clients set installDependencies for every folder.
    ([key, value]) => value !== undefined && !(key === "installDependencies" && value),
  );
  return [...env.map(({ name }) => `variable ${name}`), ...named.map(([key]) => key)];
}

/** Warns about the settings of the previous deployment that the new deployment does not repeat. */
export function removalWarnings(before: RunSpec | undefined, after: RunSpec): string[] {
  const remainingSettings = new Set(settingsOf(after));
  const removed = (before === undefined ? [] : settingsOf(before)).filter((setting) => !remainingSettings.has(setting));
  if (removed.length === 0) return [];
  return [`this deployment removes earlier settings: ${removed.join(", ")}. To keep them, deploy again with them.`];
}

export function deletionWarning({ metadata, status }: FunctionResource): string {
  const count = status?.revisions?.length ?? 0;
  return `deleted Function ${metadata.name} with its replicas, its settings and its history of ${count} revision${count === 1 ? "" : "s"}. You cannot roll it back.`;
}

/** How the SDK reports a warning unless the program handles it. */
