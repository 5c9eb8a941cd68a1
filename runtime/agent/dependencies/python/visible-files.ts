/** Decides which files of the source an installer sees. If in doubt, it sees all of them. This module is pure. */
import { isInside } from "#util/paths.ts";
import { hashesBelow } from "../project.ts";
import type { InstallerFiles } from "../source.ts";
import type { PlanRequest } from "./plan-types.ts";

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
  return { copied: hashesBelow(request.project, needsWholeSource(request, paths) ? ["."] : paths), written };
}

export const wholeSourceNote = (cause: string): string =>
  `Warning: every edit of the source installs the packages again, because ${cause}.`;
