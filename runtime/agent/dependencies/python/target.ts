/** Finds the project that `install` selects, and checks the selection. This module is pure. */
import { posix } from "node:path";
import { parse as parseToml } from "smol-toml";
import { tryOrUndefined } from "#util/fallback.ts";
import { propertiesOf } from "#util/json.ts";
import { at } from "../documents.ts";
import { InstallFailedError } from "../errors.ts";
import type { Project } from "../project.ts";
import { needsBuildForDependencies } from "./plan-pip.ts";
import type { PlanRequest, Target } from "./plan-types.ts";
import { ancestorsOf, extrasOf, groupsOf } from "./pyproject.ts";
import { isPackage, packageName } from "./requirements.ts";

export interface Location {
  readonly directory: string;
  /** The requirements file, if it takes precedence. */
  readonly requirements: string | undefined;
}

const lockFiles = ["uv.lock", "pylock.toml", "poetry.lock", "pdm.lock", "Pipfile.lock"];
const projectFiles = ["pyproject.toml", "setup.py", "setup.cfg", "Pipfile", ...lockFiles];
const maxSuggestions = 3;

/** Returns undefined if the source has no dependency file at its top. @throws InstallFailedError */
export function locate(
  project: Project,
  { file, groups = [], extras = [] }: PlanRequest["install"],
): Location | undefined {
  const has = (name: string) => project.hashes.has(name);
  if (file === undefined) {
    const selectsFromLock = groups.length + extras.length > 0 && lockFiles.some(has);
    if (has("requirements.txt") && !selectsFromLock) return { directory: ".", requirements: "requirements.txt" };
    return projectFiles.some((name) => name !== "setup.cfg" && has(name))
      ? { directory: ".", requirements: undefined }
      : undefined;
  }

  const path = posix.normalize(file);
  if (!has(path))
    throw new InstallFailedError(`install.file: the source has no file ${path}; ${adviceOnFile(project)}`);

  const directory = posix.dirname(path);
  if (projectFiles.includes(posix.basename(path))) return { directory, requirements: undefined };
  if (!project.texts.has(path)) {
    throw new InstallFailedError(
      `install.file: ${path} must be a pyproject.toml, or a requirements file of at most 1 MiB whose name ends with .txt or .in`,
    );
  }

  // A file such as requirements/test.txt belongs to the nearest project above it.
  return { directory: ancestorsOf(directory).find((one) => isPackage(project, one)) ?? ".", requirements: path };
}

function otherFiles({ hashes }: Project): string {
  const found = [...hashes.keys()].filter((path) => /(^|\/)(requirements[^/]*\.txt|pyproject\.toml)$/.test(path));
  const shortest = found.sort((a, b) => a.length - b.length).slice(0, maxSuggestions);
  return shortest.map((path) => path.slice(0, 200).replaceAll(/\p{Cc}/gu, " ")).join(" or ");
}

export function adviceOnFile(project: Project): string {
  const others = otherFiles(project);
  return others === "" ? "add a requirements.txt or a pyproject.toml" : `set install.file to ${others}`;
}

export function emptyEnvironmentNotice(project: Project): string {
  const start =
    "The source has no requirements.txt or pyproject.toml in its top directory, so the job's virtual environment is empty.";
  const conda = ["environment.yml", "environment.yaml"].find((name) => project.hashes.has(name));
  const others = otherFiles(project);

  const advice = [
    others && `To install another file, set install.file to ${others}.`,
    conda &&
      `kruntimes does not install conda's ${conda}. List its packages in a requirements.txt, or use a Runtime whose image has that conda environment on its PATH.`,
  ];
  return `${start} ${advice.filter(Boolean).join(" ") || "A step can install packages into it with pip."}`;
}

const pipfileOf = ({ project, directory }: Target) =>
  propertiesOf(tryOrUndefined(() => parseToml(project.texts.get(posix.join(directory, "Pipfile")) ?? "")));

function available(target: Target): Record<"groups" | "extras", string[]> {
  const pipfile = pipfileOf(target);
  const categories = Object.keys(pipfile)
    .filter((name) => !["source", "packages", "requires", "scripts", "pipenv"].includes(name))
    .filter((name) => Object.keys(propertiesOf(at(pipfile, name))).length > 0)
    .map((name) => (name === "dev-packages" ? "dev" : packageName(name)));

  return {
    groups: [...groupsOf(target.pyproject).keys(), ...categories],
    extras: [...extrasOf(target.pyproject).keys()],
  };
}

const show = (names: readonly string[]): string => names.slice(0, 20).join(", ").slice(0, 300);

/** @throws InstallFailedError if the project does not have a group or an extra */
export function checkSelection(target: Target): void {
  // Only the tool knows those of a lock file without a project, and only a build knows dynamic extras.
  if (target.pyproject === undefined && target.project.hashes.has(posix.join(target.directory, "pylock.toml"))) return;

  const fields = needsBuildForDependencies(target) ? (["groups"] as const) : (["groups", "extras"] as const);

  const names = available(target);
  for (const field of fields) {
    const unknown = target[field].find((name) => !names[field].includes(packageName(name)));
    if (unknown === undefined) continue;

    const other = field === "groups" ? "extras" : "groups";
    const advice = names[other].includes(packageName(unknown))
      ? `move it to install.${other}`
      : names[field].length > 0
        ? `use one of ${show(names[field])}`
        : "remove the field";
    throw new InstallFailedError(
      `install.${field}: "${unknown}" is not one of the ${field} in ${posix.join(target.directory, "pyproject.toml")}; ${advice}`,
    );
  }
}

/** Returns a sentence about the groups and extras that were not installed, and that list a package like `missing`. */
export function leftOutAdvice(target: Target, missing: string): string | undefined {
  const names = available(target);
  const entries = { groups: groupsOf(target.pyproject), extras: extrasOf(target.pyproject) };
  const pipfile = pipfileOf(target);
  // A command or a module usually has the name of its package, or a part of that name.
  function lists(field: "groups" | "extras", name: string): boolean {
    const listed = entries[field].get(name) ?? at(pipfile, name === "dev" ? "dev-packages" : name) ?? [];
    const words = (text: string) => `-${text.toLowerCase().replace(/[^a-z\d]+/g, "-")}-`;
    return words(JSON.stringify(listed)).includes(words(missing));
  }

  const parts = (["groups", "extras"] as const).flatMap((field) => {
    const selected = new Set(target[field].map(packageName));
    const leftOut = names[field].filter((name) => !selected.has(name) && lists(field, name));
    return leftOut.length > 0 ? [`${show(leftOut)} (install.${field})`] : [];
  });
  return parts.length > 0 ? `These optional dependencies were not installed: ${parts.join("; ")}.` : undefined;
}
