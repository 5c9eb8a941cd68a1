/** File operations that several built-in actions share. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

export const isInside = (path: string, directory: string): boolean => join(path, "/").startsWith(join(directory, "/"));

export const isDirectory = (path: string): boolean => ifAccessible(() => statSync(path).isDirectory()) ?? false;

export const isFile = (path: string): boolean => ifAccessible(() => statSync(path).isFile()) ?? false;

export const readText = (path: string): string | undefined => ifAccessible(() => readFileSync(path, "utf8"));

/** Returns the names in a directory, or nothing if the directory does not exist. */
export const namesIn = (directory: string): string[] => ifAccessible(() => readdirSync(directory).sort()) ?? [];

function ifAccessible<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (["ENOENT", "ENOTDIR", "EISDIR", "EACCES", "ELOOP", "ENAMETOOLONG"].includes(code)) return undefined;
    throw error;
  }
}
