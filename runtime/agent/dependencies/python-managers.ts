/** Finds the tool that manages a Python project, and where that tool takes packages from. */

import { parse as parseToml } from "smol-toml";
import { parseJson } from "#util/json.ts";
import { at, type DependencyFiles, type FileName, listOf, parse } from "./files.ts";

export interface Manager {
  readonly name: "uv" | "poetry" | "pdm" | "pipenv";
  /** What pip installs if the image does not have the tool. */
  readonly requirement: string;
  /** Its lock file, if the project has one. */
  readonly lock: FileName | undefined;
  /** The locked versions by package name. */
  readonly packages: ReadonlyMap<string, readonly unknown[]>;
  /** The indexes other than PyPI. */
  readonly indexes: readonly string[];
  /** Whether pip cannot install the project, even from the right index. */
  readonly isRequired: boolean;
  /** Whether the project assigns packages to sources. */
  readonly hasPins?: boolean;
  /**
   * The variable that makes the tool use pip's index in place of PyPI. It is not set if it would override the project's
   * index.
   */
  readonly mirrorVariable?: string | undefined;
  /** @param file the file that lists the requirements */
  args(file: string): readonly string[];
}

/** Returns the content of a file, or undefined if it does not exist. */
type Read = (file: FileName) => unknown;

/** Prefers a tool that has its own sources, and then a tool that has a lock file. The default is uv. */
export function managerOf(files: DependencyFiles): Manager {
  const read: Read = (file) =>
    files[file] === undefined ? undefined : parse(file, files[file], file === "Pipfile.lock" ? parseJson : parseToml);
  const rank = ({ indexes, isRequired, lock }: Manager) =>
    (indexes.length > 0 ? 4 : 0) + (lock === undefined ? 0 : 2) + Number(isRequired);
  return [uv, poetry, pdm, pipenv]
    .map((find) => find(read))
    .reduce((best, next) => (rank(next) > rank(best) ? next : best));
}

/** Returns the normalized name of the package in a requirement. */
export const packageName = (requirement: string): string =>
  (/[\w.-]+/.exec(requirement)?.[0] ?? "").replaceAll(/[-_.]+/g, "-").toLowerCase();

/** Returns the values at a path in each of the entries, with lists flattened. */
const pluck = (entries: unknown, ...keys: string[]): unknown[] =>
  listOf(entries).flatMap((entry) => at(entry, ...keys) ?? []);

const hasAny = (entries: unknown, keys: readonly string[]): boolean =>
  keys.some((key) => pluck(entries, key).some(Boolean));

export const withoutPyPI = (urls: readonly unknown[]): string[] =>
  [...new Set(urls)]
    .filter((url) => typeof url === "string")
    .filter((url) => !/^https:\/\/(pypi\.org|pypi\.python\.org|files\.pythonhosted\.org)(\/|$)/.test(url));

function versionsOf(entries: unknown): Manager["packages"] {
  const textAt = (entry: unknown, key: string) => [at(entry, key)].find((value) => typeof value === "string") ?? "";
  const byName = Map.groupBy(listOf(entries), (entry) => packageName(textAt(entry, "name")));
  return new Map([...byName].map(([name, group]) => [name, group.map((entry) => textAt(entry, "version"))]));
}

function uv(read: Read): Manager {
  const uvLock = read("uv.lock");
  const standard = uvLock === undefined ? read("pylock.toml") : undefined;
  const lock = uvLock ? "uv.lock" : standard ? "pylock.toml" : undefined;
  const entries = listOf(at(uvLock, "package") ?? at(standard, "packages"));
  const project = read("pyproject.toml");
  const settings = [read("uv.toml"), at(project, "tool", "uv")].flatMap((table) => [table, at(table, "pip")]);
  const named = pluck(settings, "index");
  const sources = pluck(entries, "source").filter(
    (source) => (at(source, "editable") ?? at(source, "virtual")) !== ".",
  );
  // pylock.toml can have the URL of a file without its index.
  const unindexed = uvLock ? [] : entries.filter((entry) => at(entry, "index") === undefined);
  const archives = [...pluck(unindexed, "wheels"), ...pluck(unindexed, "sdist")];
  const hasPins = hasAny(settings, ["sources"]);
  return {
    name: "uv",
    requirement: "uv>=0.8,<1",
    lock,
    packages: versionsOf(entries),
    indexes: withoutPyPI([
      ...["index-url", "extra-index-url", "find-links"].flatMap((key) => pluck(settings, key)),
      ...pluck(named, "url"),
      ...pluck(sources, "registry"),
      ...pluck(entries, "index"),
      ...withoutPyPI([...pluck(archives, "url"), ...pluck(archives, "path")]).slice(0, 1),
    ]),
    isRequired:
      hasPins ||
      hasAny(settings, ["no-index", "find-links"]) ||
      sources.some((source) => at(source, "registry") === undefined) ||
      hasAny(entries, ["vcs", "archive"]) ||
      pluck(entries, "directory", "path").some((path) => path !== ".") ||
      (standard !== undefined && at(project, "project") === undefined),
    hasPins,
    mirrorVariable: hasAny(settings, ["index-url"]) || hasAny(named, ["default"]) ? undefined : "UV_INDEX_URL",
    // --locked would resolve again, without an index that appears only in the lock file.
    args: (file) =>
      uvLock
        ? ["sync", "--frozen", "--no-default-groups", "--no-install-project"]
        : ["pip", "install", "-r", lock ?? file],
  };
}

function poetry(read: Read): Manager {
  const locked = read("poetry.lock");
  const settings = at(read("pyproject.toml"), "tool", "poetry");
  const sources = pluck(at(locked, "package"), "source");
  const indexes = sources.filter((source) => at(source, "type") === "legacy");
  return {
    name: "poetry",
    requirement: "poetry>=2,<3",
    lock: locked ? "poetry.lock" : undefined,
    packages: versionsOf(at(locked, "package")),
    indexes: withoutPyPI(pluck([...listOf(at(settings, "source")), ...indexes], "url")),
    isRequired:
      indexes.length < sources.length ||
      Object.keys(at(settings, "dependencies") ?? {}).some((name) => name !== "python"),
    args: () => ["install", "--only=main", "--no-root", "--no-interaction"],
  };
}

function pdm(read: Read): Manager {
  const locked = read("pdm.lock");
  const pypi = at(read("pdm.toml"), "pypi");
  const sources = listOf(at(read("pyproject.toml"), "tool", "pdm", "source"));
  return {
    name: "pdm",
    // Without the extra, PDM accepts versions of its own dependencies with which it does not work.
    requirement: "pdm[locked]>=2.20,<3",
    lock: locked ? "pdm.lock" : undefined,
    packages: versionsOf(at(locked, "package")),
    indexes: withoutPyPI(pluck([...sources, pypi, ...Object.values(pypi ?? {})], "url")),
    // The lock file does not name the index of a package, so only its hashes identify a private package.
    isRequired: locked !== undefined,
    mirrorVariable: at(pypi, "url") ? undefined : "PDM_PYPI_URL",
    args: () => ["sync", "--prod", "--no-self"],
  };
}

function pipenv(read: Read): Manager {
  const locked = read("Pipfile.lock");
  const settings = read("Pipfile");
  const entries = Object.entries(at(locked, "default") ?? at(settings, "packages") ?? {});
  return {
    name: "pipenv",
    requirement: "pipenv>=2024",
    lock: locked ? "Pipfile.lock" : undefined,
    packages: versionsOf(entries.map(([name, entry]) => ({ name, version: at(entry, "version") }))),
    indexes: withoutPyPI([...pluck(at(settings, "source"), "url"), ...pluck(at(locked, "_meta", "sources"), "url")]),
    isRequired: locked !== undefined || (entries.length > 0 && !at(read("pyproject.toml"), "project", "dependencies")),
    mirrorVariable: "PIPENV_PYPI_MIRROR",
    args: () => (locked ? ["install", "--deploy"] : ["install"]),
  };
}
