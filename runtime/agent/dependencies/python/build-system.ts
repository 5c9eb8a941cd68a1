/** Reads how a local project is built. This module is pure. */
import { posix } from "node:path";
import { sha256 } from "#util/hash.ts";
import { at, listOf, stringsOf } from "../documents.ts";
import type { Project } from "../project.ts";
import { isDynamic, pyprojectIn } from "./pyproject.ts";
import { isRequirement, packageName } from "./requirements.ts";

export interface BuildSystem {
  readonly requires: readonly string[];
  readonly backend: string;
  readonly backendPath: readonly string[];
  /** The hashes of the files from which the backend derives further requirements. */
  readonly settings: readonly (string | undefined)[];
}

/** A new version number changes no build requirement. */
function hashWithoutVersion({ texts, hashes }: Project, path: string): string | undefined {
  const text = texts.get(path);
  return text === undefined ? hashes.get(path) : sha256(text.replace(/(?<![\w.-])version *= *["']?\d[\w.+!-]*/, ""));
}

/** The defaults are those of PEP 517 and pip. */
export function buildSystemOf(project: Project, directory: string): BuildSystem {
  const table = at(pyprojectIn(project, directory), "build-system");
  const files = ["pyproject.toml", "setup.py", "setup.cfg", "hatch.toml"];

  return {
    requires: listOf(at(table, "requires") ?? ["setuptools>=40.8.0", "wheel"]).filter(isRequirement),
    backend: stringsOf([at(table, "build-backend")])[0] ?? "setuptools.build_meta:__legacy__",
    backendPath: stringsOf(at(table, "backend-path")),
    settings: files.map((name) => hashWithoutVersion(project, posix.join(directory, name))),
  };
}

export const scmVariable = "SETUPTOOLS_SCM_PRETEND_VERSION";

const versionVariables = {
  "setuptools-scm": scmVariable,
  "hatch-vcs": scmVariable,
  "flit-scm": scmVariable,
  "poetry-dynamic-versioning": "POETRY_DYNAMIC_VERSIONING_BYPASS",
  "uv-dynamic-versioning": "UV_DYNAMIC_VERSIONING_BYPASS",
};

export const allVersionVariables: readonly string[] = [
  ...new Set(Object.values(versionVariables)),
  "PDM_BUILD_SCM_VERSION",
];

/** Returns the variable that sets the project's version, if the build would need Git data, which no source has. */
export function gitVersionVariable(project: Project, directory: string): string | undefined {
  const pyproject = pyprojectIn(project, directory);
  const text = project.texts.get(posix.join(directory, "pyproject.toml")) ?? "";
  const hasVersion = at(pyproject, "project") !== undefined && !isDynamic(pyproject, "version");
  const hasFallback = /fallback[-_]version/.test(text) || project.hashes.has(posix.join(directory, "PKG-INFO"));
  if (hasVersion || hasFallback) return undefined;
  if (at(pyproject, "tool", "pdm", "version", "source") === "scm") return "PDM_BUILD_SCM_VERSION";

  const names = buildSystemOf(project, directory).requires.map(packageName);
  return Object.entries(versionVariables).find(([name]) => names.includes(name))?.[1];
}
