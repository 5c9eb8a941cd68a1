/** Decides which files of a project determine its packages. If in doubt, all files do. This module is pure. */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { parse as parseToml } from "smol-toml";
import { tryOrUndefined } from "#util/fallback.ts";
import { at, dependencyFiles, listOf } from "../dependencies/files.ts";
import { linkPrefix, type Project } from "./project.ts";
import { readRequirements } from "./requirements.ts";

/** How the settings and lock files of all tools refer to other files. */
const localReference =
  /\bfile:|find[-_]links|\b(path|file|directory|editable|virtual|registry|url)"? *[=:] *["'](?![a-z+]+:\/\/|git@)/;
/** uv.lock has such a line for the project itself, which is not installed. */
const ownEntry = /^source = \{ (editable|virtual) = "\." \}/gm;
/** Poetry and PDM list the files of an index in this form. */
const hashedFile = /\{file = "[^"/]*", hash/g;
const buildScripts = ["setup.py", "build.py", "hatch_build.py", "pdm_build.py"];
/** An editable project is imported from the working directory, so these files do not affect its installation. */
const dataFile = /\.(pyi|ipynb|ya?ml|md|rst|sql|sh|[ct]sv|jsonl?|parquet|log|html|css|j2|jinja2?|png|jpe?g|svg)$/;

/** Projects with the same fingerprint can share an installation. */
export function fingerprintOf(project: Project): string {
  const { paths, editable } = project.texts.has("requirements.txt")
    ? readRequirements(project)
    : { paths: new Set<string>(), editable: new Set<string>() };
  for (const name of dependencyFiles.python) paths.add(name);
  if (refersToFiles(project)) paths.add(".");
  for (const directory of editable) if (!hasStaticMetadata(project, directory)) paths.add(directory);
  // No plan depends on this file, but Poetry reads it.
  paths.add("poetry.toml");
  // A link can lead to any other file.
  if (involvesLink(project, new Set([...paths, ...editable].filter((path) => path !== ".")))) paths.add(".");

  const hash = createHash("sha256");
  for (const path of [...project.hashes.keys()].sort()) {
    const content = project.hashes.get(path);
    if (isIn(paths, path)) hash.update(JSON.stringify([path, content]));
    else if (isIn(editable, path)) hash.update(editableInput(project, path));
  }
  return hash.digest("hex");
}

/**
 * Returns what the build of an editable project uses from a file. It maps the names of packages and top-level modules.
 */
function editableInput({ hashes }: Project, path: string): string {
  if (dataFile.test(path)) return "";
  if (!path.endsWith(".py")) return JSON.stringify([path, hashes.get(path)]);
  const directory = posix.dirname(path);
  const packageFile = posix.join(directory, "__init__.py");
  const isSubmodule = directory !== "." && path !== packageFile && hashes.has(packageFile);
  return isSubmodule ? "" : JSON.stringify([path]);
}

/** Whether one of the paths is a link, contains a link, or passes through a link. */
function involvesLink({ hashes }: Project, paths: ReadonlySet<string>): boolean {
  const links = new Set(hashes.keys().filter((path) => hashes.get(path)?.startsWith(linkPrefix)));
  return links.values().some((link) => isIn(paths, link)) || paths.values().some((path) => isIn(links, path));
}

function isIn(paths: ReadonlySet<string>, path: string): boolean {
  const parent = posix.dirname(path);
  return paths.has(path) || (parent !== path && isIn(paths, parent));
}

export const pyprojectOf = ({ texts }: Project, directory = "."): unknown =>
  tryOrUndefined(() => parseToml(texts.get(posix.join(directory, "pyproject.toml")) ?? "")); // the installer reports it

function refersToFiles(project: Project): boolean {
  const pyproject = pyprojectOf(project);
  const isDynamic = listOf(at(pyproject, "project", "dynamic")).includes("dependencies");
  if (isDynamic && !project.texts.has("requirements.txt")) return true;
  if (at(pyproject, "tool", "uv", "workspace") !== undefined) return true;
  // Other tables name files that have nothing to do with dependencies, such as a license.
  const tables = [
    at(pyproject, "project", "dependencies"),
    ...["uv", "poetry", "pdm"].map((tool) => at(pyproject, "tool", tool)),
  ];
  const others = dependencyFiles.python
    .filter((name) => name !== "requirements.txt" && name !== "pyproject.toml")
    .map((name) => project.texts.get(name)?.replaceAll(ownEntry, "").replaceAll(hashedFile, "") ?? "");
  return [JSON.stringify(tables), ...others].some((text) => localReference.test(text));
}

/** Whether the project's name, version and dependencies can be known without running or reading its code. */
function hasStaticMetadata(project: Project, directory: string): boolean {
  const pyproject = pyprojectOf(project, directory);
  const table = at(pyproject, "project");
  const hasScript =
    at(pyproject, "build-system", "backend-path") !== undefined ||
    buildScripts.some((name) => project.hashes.has(posix.join(directory, name)));
  return table !== undefined && listOf(at(table, "dynamic")).length === 0 && !hasScript;
}
