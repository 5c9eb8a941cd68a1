/** File operations that several built-in actions share. */
import { mkdirSync, readdirSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { unlessErrno } from "#util/fallback.ts";
import type { JobDirectories } from "../runner/built-in.ts";

const inaccessible = ["ENOENT", "ENOTDIR", "EISDIR", "EACCES", "ELOOP", "ENAMETOOLONG"];

export const isDirectory = (path: string): boolean =>
  unlessErrno(inaccessible, () => statSync(path).isDirectory()) ?? false;

export const isFile = (path: string): boolean => unlessErrno(inaccessible, () => statSync(path).isFile()) ?? false;

export const readText = (path: string): string | undefined =>
  unlessErrno(inaccessible, () => readFileSync(path, "utf8"));

/** Also creates the file's directory. */
export function writeText(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** Returns the names in a directory, or nothing if the directory does not exist. */
export const namesIn = (directory: string): string[] =>
  unlessErrno(inaccessible, () => readdirSync(directory).sort()) ?? [];

/** The directory of the installations that `actions/setup-python` creates. */
export const jobPythons = ({ job }: JobDirectories): string => join(realpathSync(job), "pythons");
