/**
 * A marker is a placeholder for a value that only the job's machine knows. The script in shell.ts replaces it when a step starts.
 *
 * Outside values, such as a commit message, must not be able to contain a valid marker. Each marker therefore includes the UID of the
 * WorkflowRun, which is random and is assigned after the inputs are fixed. The Workflow itself contains no secret and stays the same on
 * every import. The UID appears twice, so values on both sides of `github.run_id` do not form a marker either.
 */

const prefix = "format('@krt-{0}{0}-{1}@', run.uid, ";

/** Returns the expression that evaluates to a marker. */
export const markerExpression = (kind: "var" | "hash", name: string): string =>
  `${prefix}'${kind}:${name.replaceAll("'", "''")}')`;

/** Rewrites an expression so that it can be evaluated before there is a run. Its markers become `@krt-KIND:NAME@`. */
export const withoutRunUid = (source: string): string => source.replaceAll(prefix, "format('@krt-{0}@', ");

/** Whether a value that was evaluated {@link withoutRunUid} contains a marker. */
export const hasMarker = (value: string): boolean => value.includes("@krt-");

/** Lists the markers in parts of a spec as `KIND:NAME`. A job replaces only these. */
export function markersIn(written: unknown): string[] {
  const found = JSON.stringify(written)
    .split(prefix)
    .slice(1)
    .flatMap((rest) => /^'(var:[A-Za-z_]\w*|hash:(?:[^@'"\\]|''|\\.)*)'/.exec(rest)?.[1] ?? []);
  return [...new Set(found)].map((text) => String(JSON.parse(`"${text}"`)).replaceAll("''", "'"));
}
