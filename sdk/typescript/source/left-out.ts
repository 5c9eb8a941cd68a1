/** Reports what an upload has left out. */
import { emitWarning } from "#sdk/warning.ts";

/** A file or directory that is not uploaded. */
export interface LeftOut {
  readonly path: string;
  /** For example `ignored by Git`. */
  readonly reason: string;
}

/** Returns one line that lists what was left out and why, or undefined if nothing was. */
export function describeLeftOut({ leftOut }: { readonly leftOut: readonly LeftOut[] }): string | undefined {
  const groups = [...Map.groupBy(leftOut, ({ reason }) => reason)].map(([reason, entries]) => {
    const examples = entries.slice(0, 3).map(({ path }) => (/^[\w./@+-]+$/.test(path) ? path : JSON.stringify(path)));
    return `${examples.join(", ")}${entries.length > examples.length ? ` and ${entries.length - examples.length} more` : ""} (${reason})`;
  });
  return groups.length === 0 ? undefined : `left out ${groups.join("; ")}`;
}

/** Warns about what was left out, unless no program could miss it. */
export function warnAboutLeftOut(directory: string, { leftOut }: { readonly leftOut: readonly LeftOut[] }): void {
  if (leftOut.every(({ reason }) => reason === "Git data" || reason === "Python cache")) return;

  emitWarning(`${directory}: ${describeLeftOut({ leftOut })}`);
}
