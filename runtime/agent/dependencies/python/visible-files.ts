/** Decides which files of the source an installer sees. If in doubt, it sees all of them. This module is pure. */
import { sha256 } from "#util/hash.ts";
import { isInside } from "#util/paths.ts";
import { hashesBelow } from "../project.ts";
import type { InstallerFiles } from "../source.ts";
import type { PlanRequest } from "./plan-types.ts";

/** In uv.lock, the version of a directory of the source. Those are installed separately, so it does not count. */
const localVersion = /^version = ".*"\r?\n(?=source = \{ (editable|virtual|directory) = )/gm;
/** The version in the pyproject.toml that `installerSettings` writes. */
const projectVersion = /^(\[(?:project|tool\.poetry)\]\n(?:[^[\n].*\n)*?)version = .*\n/gm;

/** Whether the installer may need more than these paths. */
export function needsWholeSource({ project, container }: PlanRequest, paths: readonly string[]): boolean {
  // A link can lead to any other file.
  const involves = (link: string) =>
    paths.some((path) => isInside({ path, directory: link }) || isInside({ path: link, directory: path }));
  return container.namesFiles || paths.includes(".") || project.links.values().some(involves);
}

export function visibleFiles(
  request: PlanRequest,
  paths: readonly string[],
  written: InstallerFiles["written"] = {},
): InstallerFiles {
  const { project } = request;
  if (needsWholeSource(request, paths)) return { copied: hashesBelow(project, ["."]), written };

  const copied = hashesBelow(project, paths).map(([path, hash]) => {
    const lock = /(^|\/)uv\.lock$/.test(path) ? project.texts.get(path) : undefined;
    return [path, lock === undefined ? hash : sha256(lock.replaceAll(localVersion, ""))] as const;
  });
  return { copied, written };
}

/** Returns what identifies the files in the key of an installation. A release of the project keeps that key. */
export function keyOfFiles({ copied, written }: InstallerFiles): InstallerFiles {
  const texts = Object.entries(written).map(([path, text]) => [
    path,
    path.endsWith("pyproject.toml") ? text.replaceAll(projectVersion, "$1") : text,
  ]);
  return { copied, written: Object.fromEntries(texts) };
}

export const wholeSourceNote = (cause: string): string =>
  `Warning: every edit of the source installs the packages again, because ${cause}.`;
