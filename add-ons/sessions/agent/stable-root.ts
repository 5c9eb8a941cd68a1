import { mkdirSync, rmSync, symlinkSync } from "node:fs";
import type { Run } from "#api/kinds/run.ts";
import type { Logger } from "#system/ports.ts";

/**
 * On Kubernetes, the workspace volume has the same path in every Pod. The Pods of a local cluster have no mounts, so a
 * session reaches the volume through a link, which follows the session when it resumes on another Pod.
 *
 * @param directory the directory of these links, which all Pods share
 * @returns the link, or undefined for a Run that cannot move
 */
export function linkSessionRoot(
  directory: string,
  volume: string,
  { metadata, spec }: Run,
  logger: Logger,
): string | undefined {
  if (spec.mode?.session === undefined || spec.workspace !== undefined) return undefined;

  const link = `${directory}/${metadata.uid}`;
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    rmSync(link, { force: true });
    symlinkSync(volume, link);
    return link;
  } catch (error) {
    logger.warn("could not link the session's directory, so its path changes when it resumes", { link, error });
    return undefined;
  }
}
