/** The result of a Run with `compareInputs`, which the agent writes and its owner reads. */

/** The maximum number of paths in the result. The Run's log lists more. */
export const maxListedChanges = 100;

/** Leaves room below the limit of one output. */
const maxListBytes = 8000;

/** Returns the outputs for these changed paths. A list that does not fit is omitted, because a part would mislead. */
export function comparisonOutputs(paths: readonly string[]): Record<string, string> {
  const list = JSON.stringify(paths);
  const fits = paths.length <= maxListedChanges && new TextEncoder().encode(list).length <= maxListBytes;
  return { count: `${paths.length}`, ...(fits && { paths: list }) };
}

/** Returns the changed paths, or undefined if they are not listed. Programs on the Pod can write the outputs too. */
export function changedPathsIn({ paths = "" }: Readonly<Record<string, string>> = {}): string[] | undefined {
  try {
    const list: unknown = JSON.parse(paths);
    return isPathList(list) ? list : undefined;
  } catch {
    return undefined;
  }
}

const isPathList = (list: unknown): list is string[] =>
  Array.isArray(list) &&
  list.length <= maxListedChanges &&
  list.every((path) => typeof path === "string" && path.length <= 4096);
