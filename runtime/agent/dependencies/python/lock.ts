/** Reads the entries of lock files. This module is pure. */
import { posix } from "node:path";
import { at, listOf, stringsOf } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import { isRelative } from "./indexes.ts";
import type { Manager } from "./managers.ts";
import type { LocalProject, Target } from "./plan-types.ts";
import { insideSource, isPackage, isRequirement, packageName } from "./requirements.ts";

/** A locked package that is a file or a directory of the source. */
export interface LocalEntry extends LocalProject {
  readonly name: string;
  readonly entry: unknown;
  /** A `virtual` directory only lists dependencies. */
  readonly kind: "file" | "directory" | "virtual";
}

const firstString = (...values: unknown[]): string | undefined => stringsOf(values)[0];

export const nameOf = (entry: unknown): string => packageName(firstString(at(entry, "name")) ?? "");

/** @throws InstallFailedError if a path is outside the source */
export function localEntries({ project, directory }: Target, { lock = "uv.lock", entries }: Manager): LocalEntry[] {
  return entries.flatMap((entry): LocalEntry[] => {
    const source = at(entry, "source");
    const written = firstString(
      ...["editable", "virtual", "directory", "path", "registry", "url"].map((key) => at(source, key)),
      at(entry, "path"),
      ...["directory", "archive", "sdist"].map((key) => at(entry, key, "path")),
      at(listOf(at(entry, "wheels"))[0], "path"),
    );
    const isGit = at(source, "type") === "git";
    if (written === undefined || isGit || !isRelative(written)) return [];

    const path = insideSource(posix.join(directory, written, "."), lock);
    const kind = at(source, "virtual") ? "virtual" : isPackage(project, path) ? "directory" : "file";
    const flags = [
      at(source, "editable"),
      at(entry, "develop"),
      at(entry, "editable"),
      at(entry, "directory", "editable"),
    ];
    // A package in pylock.toml can have several files.
    const isInFolder = lock === "pylock.toml" && kind === "file";
    return [
      {
        name: nameOf(entry),
        entry,
        kind,
        path: isInFolder ? posix.dirname(path) : path,
        isEditable: flags.some(Boolean),
        extras: [],
      },
    ];
  });
}

/** Returns the hashes in a pylock.toml by the name of the package, in the syntax of pip's `--hash`. */
export function lockedHashes({ entries }: Manager): Record<string, string[]> {
  const hashesOf = (entry: unknown) =>
    [...listOf(at(entry, "wheels")), at(entry, "sdist"), at(entry, "archive")].flatMap((file) =>
      ["sha256", "sha384", "sha512"].flatMap((name) =>
        stringsOf([at(file, "hashes", name)]).map((hex) => `${name}:${hex}`),
      ),
    );
  return Object.fromEntries([...Map.groupBy(entries, nameOf)].map(([name, all]) => [name, all.flatMap(hashesOf)]));
}

/** Converts a lock file to constraints, which make pip choose the locked version of each package that it installs. */
export function lockedVersions({ lock, entries }: Manager): string[] {
  return entries.flatMap((entry) => {
    const name = at(entry, "name");
    const version = at(entry, "version");
    const isLocal = at(entry, "source", "editable") ?? at(entry, "source", "virtual") ?? at(entry, "directory");
    if (typeof name !== "string" || typeof version !== "string" || isLocal) return [];

    // A package has several entries if its version depends on the platform. Poetry may have a marker for each
    // dependency group. pip does not know the markers that select groups and extras.
    const marker = at(entry, "marker") ?? at(entry, "markers", "main") ?? at(entry, "markers");
    const markers = stringsOf([marker, ...listOf(at(entry, "resolution-markers"))]).filter(
      (text) => !/\b(dependency_groups|extras?)\b/.test(text),
    );
    const line = `${name}==${version}${markers.length === 0 ? "" : ` ; (${markers.join(") or (")})`}`;
    if (isRequirement(line)) return [line];

    throw new InstallFailedError(
      `${lock} has an invalid entry for ${JSON.stringify(name.slice(0, 100))}; create it again`,
    );
  });
}
