/**
 * Carries the record of a workspace's opened files to its next Pod. The file is written when no program is running, and
 * is removed before the next program starts.
 */

import { Type } from "@sinclair/typebox";
import { checkSchema } from "#api/schema/check.ts";
import { workspaceLayout } from "#files/layout.ts";
import { isFilesError } from "#files/port.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { AgentDeps } from "../deps.ts";
import { type OpenedPaths, workspaceOwner } from "./source-reads.ts";

type Deps = Pick<AgentDeps, "files" | "sourceReads">;

const SavedReads = Type.Object({
  /** An agent of 0.6.0 saves the file without updating it. The request tells such a file from a current one. */
  request: Type.String(),
  paths: Type.Array(Type.String()),
  opened: Type.Array(Type.Integer()),
});
const maxBytes = 16 * 1024 * 1024;

/** The workspace matters more than its record. */
function ignoreFilesError(error: unknown): undefined {
  if (!isFilesError(error)) throw error;
}

/** Call this before the files are packed, which opens all of them. */
export async function saveReads({ files, sourceReads }: Deps, workspace: string, request: string): Promise<void> {
  const { directory, savedReads } = workspaceLayout(files.root, workspace);
  const state = await sourceReads?.stateOf(workspaceOwner(workspace), directory);
  await files.remove(savedReads);
  if (state !== undefined)
    await files.writeFile(savedReads, Buffer.from(JSON.stringify({ request, ...state }))).catch(ignoreFilesError);
}

/** @param archive the ID of the restored archive, which starts with the request of its save */
export async function restoreReads({ files, sourceReads }: Deps, workspace: string, archive: string): Promise<void> {
  const { directory, savedReads } = workspaceLayout(files.root, workspace);
  const owner = workspaceOwner(workspace);
  const bytes = await files.readFile(savedReads, maxBytes).catch(ignoreFilesError);
  await files.remove(savedReads);
  await sourceReads?.release(owner);

  const saved: OpenedPaths & { request: string } = tryOrUndefined(() => JSON.parse(`${Buffer.from(bytes ?? [])}`));
  if (checkSchema(SavedReads, saved) !== undefined || !archive.startsWith(`${saved.request}.`)) return;
  if (saved.paths.some((path) => path.split("/").includes(".."))) return;

  await sourceReads?.start(owner, directory, saved);
}
