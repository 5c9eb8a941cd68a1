/** What the agent remembers about a project, so that later Runs do not read its artifact again. This module is pure. */
import { propertiesOf } from "#util/json.ts";
import { at, dependencyFiles, InstallFailedError, listOf } from "../dependencies/files.ts";
import { packageName } from "../dependencies/python-managers.ts";
import { fingerprintOf, pyprojectOf } from "./fingerprint.ts";
import type { Project } from "./project.ts";
import { readRequirements } from "./requirements.ts";

export interface ProjectSummary {
  readonly fingerprint: string;
  /** Set if Pods can resolve the requirements differently. */
  readonly warning: string | undefined;
}

const maxNames = 10;

/** @throws InstallFailedError if the project declares no dependencies */
export function summarize(project: Project): ProjectSummary {
  const declarations = ["requirements.txt", "pyproject.toml", "pylock.toml", "Pipfile", "Pipfile.lock"];
  if (!declarations.some((name) => project.texts.has(name))) {
    throw new InstallFailedError(
      "the source has no requirements.txt or pyproject.toml in its top directory; add one of them, or remove install",
    );
  }
  const names = [...new Set(unpinnedPackages(project))].map((name) => name.slice(0, 100));
  const nameList = names.slice(0, maxNames).join(", ") + (names.length > maxNames ? " and others" : "");
  const warning = `Warning: no exact version is set for ${nameList}, so each Pod can install a different version. Pin versions with == or a Git commit, or use pyproject.toml with a lock file.`;
  return { fingerprint: fingerprintOf(project), warning: names.length > 0 ? warning : undefined };
}

/** Only the server can distinguish a tag from a branch, so a ref counts as a tag if it looks like a version. */
const commitOrTag = /^[\da-f]{7,64}$|^v?\d+$|\d\.\d/;

function isPinned(requirement: string): boolean {
  const git = /\bgit\+(?:https?|ssh|git):\/\/[^/]*[^@#\s]*@?([^#;\s]*)/.exec(requirement);
  return git ? commitOrTag.test(git[1] ?? "") : /^[^;]*(@|== *[\w.+!-]+($|[\s;,)]))/.test(requirement);
}

const dependenciesOf = (pyproject: unknown): string[] =>
  listOf(at(pyproject, "project", "dependencies")).filter((one) => typeof one === "string");

function unpinnedPackages(project: Project): string[] {
  if (project.texts.has("requirements.txt")) {
    const { named, constraints, editable, paths } = readRequirements(project);
    const localDependencies = [...editable, ...paths].flatMap((path) => dependenciesOf(pyprojectOf(project, path)));
    const required = [...named, ...localDependencies];
    const pinned = new Set([...required, ...constraints].filter(isPinned).map(packageName));
    return required.map(packageName).filter((name) => !pinned.has(name));
  }
  if (dependencyFiles.python.some((name) => name.includes("lock") && project.texts.has(name))) return [];
  const pyproject = pyprojectOf(project);
  const standard = dependenciesOf(pyproject);
  const table = at(pyproject, "tool", "poetry", "dependencies") ?? {};
  const poetry = Object.entries(table)
    .filter(([name]) => name !== "python")
    .map(([name, version]) => (typeof version === "string" ? `${name}==${version}` : name));
  const sources = { ...propertiesOf(at(pyproject, "tool", "uv", "sources")), ...table };
  const local = Object.keys(sources).filter((name) => at(sources, name, "path") || at(sources, name, "workspace"));
  const unpinned = new Set([...standard, ...poetry].filter((one) => !isPinned(one)).map(packageName));
  for (const name of local) unpinned.delete(packageName(name));
  return [...unpinned];
}

export interface OwnPackage {
  readonly name: string | undefined;
  readonly version: string;
  readonly commands: Readonly<Record<string, string>>;
}

/** Describes a project that uv or Poetry would install as a package. Returns undefined for other projects. */
export function ownPackage(project: Project): OwnPackage | undefined {
  const pyproject = pyprojectOf(project);
  if (project.texts.has("requirements.txt") || at(pyproject, "build-system") === undefined) return undefined;
  const field = (key: string) => at(pyproject, "project", key) ?? at(pyproject, "tool", "poetry", key);
  const word = (value: unknown) => (typeof value === "string" && /^\w[\w.+!-]*$/.test(value) ? value : undefined);
  const isValid = ([name, target]: [string, unknown]) =>
    /^\w[\w.-]*$/.test(name) && typeof target === "string" && /^[\w.]+:[\w.]+$/.test(target);
  return {
    name: word(field("name")),
    // Only a build can determine a dynamic version.
    version: word(field("version")) ?? "0+unknown",
    commands: Object.fromEntries(Object.entries(field("scripts") ?? {}).filter(isValid)),
  };
}
