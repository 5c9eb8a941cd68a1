import { patterns } from "../schema/patterns.ts";

/** Variables that kruntimes sets for every Run, in addition to all variables that begin with `KRUNTIME_`. */
const reservedNames: ReadonlySet<string> = new Set(["HOME", "TMPDIR"]);

/** The prefix of the variables through which a Run and kruntimes communicate. */
export const reservedPrefix = "KRUNTIME_";

/** Whether a variable is reserved. kruntimes would silently overwrite a user's value for it. */
export function isReservedVariable(name: string): boolean {
  return name.startsWith(reservedPrefix) || reservedNames.has(name);
}

/** Variable names that are valid in shells, Python and JavaScript. */
export const variableName = new RegExp(patterns.variable);

/**
 * Set to `1` for a background process that kruntimes starts again on another Pod. Such a process does not prevent a
 * save.
 */
export const helperVariable = "KRUNTIME_HELPER";

/** Lists, one per line, the options that a Run with `shared` must not export in `NODE_OPTIONS`. */
export const deniedNodeOptionsVariable = "KRT_DENIED_NODE_OPTIONS";
