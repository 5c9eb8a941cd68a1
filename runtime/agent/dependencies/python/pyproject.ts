/** Reads pyproject.toml. This module is pure. */
import { posix } from "node:path";
import { parse as parseToml, stringify } from "smol-toml";
import { tryOrUndefined } from "#util/fallback.ts";
import { isObject, propertiesOf } from "#util/json.ts";
import { at, listOf, parse, stringsOf } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import { type Project, textOf } from "../project.ts";
import type { Target } from "./plan-types.ts";
import { isRequirement, packageName } from "./requirements.ts";

/** Returns undefined if the file does not exist. @throws InstallFailedError */
export function readToml(project: Project, path: string): unknown {
  const text = textOf(project, path);
  return text === undefined ? undefined : parse(path, text, parseToml);
}

/** Returns undefined for an invalid file, which the build reports. */
export const pyprojectIn = (project: Project, directory: string): unknown =>
  tryOrUndefined(() => readToml(project, posix.join(directory, "pyproject.toml")));

/** Returns the directory, and then its parents. */
export const ancestorsOf = (directory: string): string[] =>
  directory === "." ? ["."] : [directory, ...ancestorsOf(posix.dirname(directory))];

export const isDynamic = (pyproject: unknown, field: string): boolean =>
  listOf(at(pyproject, "project", "dynamic")).includes(field);

/** Keeps only what installers read, so that a change to the settings of a linter installs nothing. */
export function installerSettings(pyproject: unknown): string {
  const only = (table: unknown, keys: readonly string[]) =>
    Object.fromEntries(Object.entries(propertiesOf(table)).filter(([key]) => keys.includes(key)));

  const tool = only(at(pyproject, "tool"), ["uv", "poetry", "pdm"]);
  // These fields name files, which Poetry would look for.
  const fields = Object.entries(propertiesOf(at(pyproject, "project"))).filter(
    ([key]) => !/^(license|readme)/.test(key),
  );
  const project = fields.length > 0 ? { project: Object.fromEntries(fields) } : {};
  return stringify({ ...only(pyproject, ["dependency-groups", "build-system"]), ...project, tool });
}

const byName = (table: unknown): [string, unknown][] =>
  Object.entries(propertiesOf(table)).map(([name, value]) => [packageName(name), value]);

/** Returns the entries of each dependency group, including the groups in the older tables of each tool. */
export function groupsOf(pyproject: unknown): Map<string, unknown[]> {
  const tool = at(pyproject, "tool");
  const namesIn = (table: unknown) => (table === undefined ? undefined : Object.keys(propertiesOf(table)));
  const tables: [string, unknown][] = [
    ...byName(at(pyproject, "dependency-groups")),
    ["dev", at(tool, "uv", "dev-dependencies")],
    ...byName(at(tool, "pdm", "dev-dependencies")),
    ["dev", namesIn(at(tool, "poetry", "dev-dependencies"))],
    ...byName(at(tool, "poetry", "group")).map(([name, group]): [string, unknown] => [
      name,
      namesIn(at(group, "dependencies")) ?? [],
    ]),
  ];

  const groups = new Map<string, unknown[]>();
  for (const [name, entries] of tables) {
    if (entries !== undefined) groups.set(name, [...(groups.get(name) ?? []), ...listOf(entries)]);
  }

  return groups;
}

/** Returns a selected group that has entries in the syntax of Poetry or PDM, which pip would get wrong. */
export function groupOfOtherTool(
  { pyproject, groups }: Pick<Target, "pyproject" | "groups">,
  tool: "poetry" | "pdm",
): string | undefined {
  const own = groupsOf({ tool: { [tool]: at(pyproject, "tool", tool) } });
  return groups.find((name) => own.get(packageName(name))?.some((entry) => tool === "poetry" || !isRequirement(entry)));
}

export const extrasOf = (pyproject: unknown): Map<string, unknown> =>
  new Map([
    ...byName(at(pyproject, "tool", "poetry", "extras")),
    ...byName(at(pyproject, "project", "optional-dependencies")),
  ]);

/** Returns what the project and the selected groups and extras require, without the project itself. */
export function declaredRequirements({
  pyproject,
  groups,
  extras,
}: Pick<Target, "pyproject" | "groups" | "extras">): string[] {
  const dependencies = at(pyproject, "project", "dependencies") ?? [];
  if (!Array.isArray(dependencies) || !dependencies.every(isRequirement))
    throw new InstallFailedError('project.dependencies in pyproject.toml must be a list such as ["requests>=2"]');

  const allGroups = groupsOf(pyproject);
  const allExtras = extrasOf(pyproject);
  const [ownName] = stringsOf([at(pyproject, "project", "name")]).map(packageName);
  const entriesOfExtra = (name: string) => listOf(allExtras.get(packageName(name)));
  const entriesOfGroup = (name: string) => allGroups.get(packageName(name)) ?? [];

  // A Set also iterates over the entries that are added on the way, and ends a cycle.
  const entries = new Set([...dependencies, ...extras.flatMap(entriesOfExtra), ...groups.flatMap(entriesOfGroup)]);
  const requirements: string[] = [];
  for (const entry of entries) {
    const included = at(entry, "include-group");
    if (typeof included === "string") for (const one of entriesOfGroup(included)) entries.add(one);
    else if (!isRequirement(entry)) continue;
    else if (packageName(entry) !== ownName) requirements.push(entry);
    else for (const one of extrasIn(entry).flatMap(entriesOfExtra)) entries.add(one);
  }

  return requirements;
}

export const extrasIn = (requirement: string): string[] => /\[(.*?)\]/.exec(requirement)?.[1]?.match(/[\w.-]+/g) ?? [];

/** Whether the project's tool installs the project itself. */
export function isInstallable({ project, directory, pyproject }: Target): boolean {
  const tool = at(pyproject, "tool");
  const choices = [at(tool, "uv", "package"), at(tool, "poetry", "package-mode"), at(tool, "pdm", "distribution")];
  const choice = choices.find((value) => typeof value === "boolean");
  const hasBuild = isObject(at(pyproject, "build-system")) || isObject(at(tool, "poetry"));
  return choice ?? (hasBuild || project.hashes.has(posix.join(directory, "setup.py")));
}

/** Returns uv's `required-version` in the syntax of pip. For a member of a workspace, it is set in a parent directory. */
export function requiredUv(project: Project, directory: string): string | undefined {
  const settings = ancestorsOf(directory).flatMap((one) => [
    tryOrUndefined(() => readToml(project, posix.join(one, "uv.toml"))),
    at(pyprojectIn(project, one), "tool", "uv"),
  ]);
  const [version] = stringsOf(settings.map((table) => at(table, "required-version")));
  return version
    ?.match(/^[\w.*,<>=!~ ]{1,100}$/)?.[0]
    .replaceAll(" ", "")
    .replace(/^\d/, "==$&");
}

/** The Python versions that a project accepts. */
export interface WantedPython {
  /** Alternatives, in the syntax of `requires-python`. */
  readonly specifiers: readonly string[];
  /** The setting that has the specifiers, for messages. */
  readonly field: string;
  /** One version, such as `3.12`, `3.13t` or `pypy3.10`, or an empty string. */
  readonly pinned: string;
  /** The setting that has that version, for messages. */
  readonly pinnedBy: string;
  /** The versions of uv that the project accepts, or an empty string. */
  readonly uv: string;
}

function pipfileSpecifier(project: Project, directory: string): string | undefined {
  const requires = at(readToml(project, posix.join(directory, "Pipfile")), "requires");
  const [version] = stringsOf([at(requires, "python_full_version"), at(requires, "python_version")]);
  return version?.replace(/^\d+(\.\d+){0,2}$/, "==$&.*");
}

/** Reads the first version in the syntax of pyenv or uv. The name of a virtual environment is not a version. */
function pinnedIn(text = ""): string {
  const pattern =
    /^[ \t]*(?:\/\S*\/)?(?:(?:c?python|(pypy|graalpy))[-@]?)?([23](?:\.\d{1,3}){0,2})(?![\d.])(t\b|\+freethreaded)?/m;
  const [, implementation = "", version = "", isFreeThreaded] = pattern.exec(text) ?? [];
  return implementation + version + (isFreeThreaded ? "t" : "");
}

/**
 * @param usesPipenv whether Pipenv installs the project
 * @param variable the installer's UV_PYTHON
 */
export function wantedPython(project: Project, directory: string, usesPipenv = false, variable?: string): WantedPython {
  const pyproject = pyprojectIn(project, directory);
  const pipfile = usesPipenv ? pipfileSpecifier(project, directory) : undefined;
  const [standard] = stringsOf([pipfile, at(pyproject, "project", "requires-python")]);
  const [poetry] = pipfile ? [] : stringsOf([at(pyproject, "tool", "poetry", "dependencies", "python")]);
  const specifiers = poetry?.split(/\|+/).map(fromPoetrySyntax) ?? (standard ? [standard] : []);

  const [text] = stringsOf(ancestorsOf(directory).map((one) => project.texts.get(posix.join(one, ".python-version"))));
  const ofVariable = pinnedIn(variable);

  return {
    specifiers: specifiers.slice(0, 10).map((one) => one.slice(0, 200)),
    field: pipfile ? "Pipfile" : "requires-python",
    pinned: ofVariable || pinnedIn(text),
    pinnedBy: ofVariable ? "UV_PYTHON" : ".python-version",
    uv: requiredUv(project, directory) ?? "",
  };
}

const fromPoetrySyntax = (constraint: string): string =>
  constraint
    .trim()
    .replace(/^\*$/, ">=3")
    .replace(/\^ *([\d.]+)/, ">=$1,<4")
    .replace(/~(?!=) *(\d+\.\d+)([\d.]*)/, ">=$1$2,==$1.*")
    .replace(/^\d+\.\d+$/, "$&.*")
    .replace(/^\d/, "==$&")
    .replaceAll(/(?<=[\d*]) +(?=[<>=!])/g, ",");
