/** File operations that several built-in actions share. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { unlessErrno } from "#util/fallback.ts";

const inaccessible = ["ENOENT", "ENOTDIR", "EISDIR", "EACCES", "ELOOP", "ENAMETOOLONG"];

export const isInside = (path: string, directory: string): boolean => join(path, "/").startsWith(join(directory, "/"));

export const isDirectory = (path: string): boolean =>
  unlessErrno(inaccessible, () => statSync(path).isDirectory()) ?? false;

export const isFile = (path: string): boolean => unlessErrno(inaccessible, () => statSync(path).isFile()) ?? false;

export const readText = (path: string): string | undefined =>
  unlessErrno(inaccessible, () => readFileSync(path, "utf8"));

/** Returns the names in a directory, or nothing if the directory does not exist. */
export const namesIn = (directory: string): string[] =>
  unlessErrno(inaccessible, () => readdirSync(directory).sort()) ?? [];
