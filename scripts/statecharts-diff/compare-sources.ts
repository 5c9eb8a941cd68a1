/** Finds the changed code of the programs that run the statecharts. */
import { minifySync, transformSync } from "rolldown/utils";
import type { Declaration, SourceTree } from "./source-tree.ts";

const programs = /^(machines|controllers|runtime|webhook)\//;

/** Ignores changes to comments, types and formatting. */
export function changedFiles(before: SourceTree, after: SourceTree): string[] {
  const filesOf = (tree: SourceTree) => tree.withImports([...tree.files.keys()].filter((file) => programs.test(file)));
  return [...filesOf(before).union(filesOf(after))].sort().filter((file) => {
    const old = before.files.get(file) ?? "";
    const now = after.files.get(file) ?? "";
    return old !== now && normalize(old) !== normalize(now);
  });
}

/** A top-level statement that was added, removed or changed. */
export interface SourceChange {
  readonly file: string;
  readonly name: string;
  readonly before?: Declaration | undefined;
  readonly after?: Declaration | undefined;
}

/** Returns at least one change for each changed file. */
export function changedDeclarations(before: SourceTree, after: SourceTree): SourceChange[] {
  return changedFiles(before, after).flatMap((file) => {
    const removed = missingFrom(after, before, file);
    const added = missingFrom(before, after, file);
    const names = new Set([...removed.keys(), ...added.keys()]);
    // Imports change with almost every edit.
    if (names.size > 1) names.delete("(imports)");
    if (names.size === 0) return [{ file, name: "(order of statements)" }];
    return [...names].map((name) => ({ file, name, before: removed.get(name), after: added.get(name) }));
  });
}

/** Returns the statements of a file that `other` does not have, by name. */
function missingFrom(other: SourceTree, tree: SourceTree, file: string): Map<string, Declaration> {
  const known = new Set(["", ...other.declarationsOf(file).map(({ text }) => normalize(text))]);
  const missing = tree.declarationsOf(file).filter(({ text }) => !known.has(normalize(text)));
  return new Map(missing.map((declaration) => [declaration.name, declaration]));
}

/** Removes comments, types and formatting. Text that is not valid TypeScript is compared as it is. */
function normalize(text: string): string {
  const stripped = transformSync("code.ts", text, { tsconfig: false, typescript: { onlyRemoveTypeImports: true } });
  const { code, errors } = minifySync("code.js", stripped.code, { compress: false, mangle: false });
  return stripped.errors.length + errors.length > 0 ? text : code.replace(/export\{\};?$/, "");
}
