/** Names that we set ourselves in the environment of every Run, beside everything that begins with `KRUNTIME_`. */
const reservedNames: ReadonlySet<string> = new Set(["HOME", "TMPDIR"]);

/** Beginning of the variables through which a Run and the platform talk. */
export const reservedPrefix = "KRUNTIME_";

/** Whether a variable is reserved. kruntimes would silently overwrite a user's value for it. */
export function isReservedVariable(name: string): boolean {
  return name.startsWith(reservedPrefix) || reservedNames.has(name);
}

/** Names of variables that shells, Python and JavaScript all can read. */
export const variableName = /^[A-Za-z_][A-Za-z0-9_]*$/;
