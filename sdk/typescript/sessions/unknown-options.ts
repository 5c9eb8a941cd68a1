/** JavaScript callers get no type errors, and an ignored `timeout` or `cwd` is hard to notice. */

/** The names that other libraries use for the same options. */
const alternatives: ReadonlyMap<string, string> = new Map([
  ["timeout", "timeoutSeconds"],
  ["cwd", "directory"],
  ["envs", "env"],
  ["stdin", "input"],
]);

const reported = new Set<string>();

/** Warns once for each name. Throwing would break programs that pass additional properties. */
export function warnAboutUnknownOptions(unknown: object): void {
  for (const name of Object.keys(unknown).filter((one) => !reported.has(one))) {
    reported.add(name);
    const alternative = alternatives.get(name);
    const advice = alternative === undefined ? "" : `; use "${alternative}"`;
    console.warn(`kruntimes: ignoring the unknown command option "${name}"${advice}`);
  }
}
