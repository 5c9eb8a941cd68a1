/** Adapter: uploads a local file or folder as an artifact. */
import { readFile, stat } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { maxUploadBytes } from "#api/artifacts/upload-api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { type PackedFolder, packFolder, SourceFolderError } from "#sdk/source/pack-folder.ts";
import { type SendUpload, type UploadOptions, upload } from "#sdk/source/upload.ts";

export interface LocalArtifact extends Pick<PackedFolder, "leftOut"> {
  readonly content: Uint8Array;
  readonly description: Pick<ArtifactRef, "name" | "type" | "executable">;
}

/**
 * @throws SourceFolderError if a folder is empty or a limit is exceeded; the error of the file system if it cannot be read
 */
export async function readLocalArtifact(path: string): Promise<LocalArtifact> {
  const name = basename(resolve(path));
  const info = await stat(path);
  if (info.isDirectory()) {
    // Data is often listed in .gitignore.
    const { archive, leftOut } = await packFolder(path, { gitignore: false });
    return { content: archive, description: { name, type: "Directory" }, leftOut };
  }

  if (!info.isFile()) throw new SourceFolderError(`${path} is not a regular file or a folder`);
  if (info.size > maxUploadBytes) {
    const limit = `${maxUploadBytes / 2 ** 20} MiB`;
    throw new SourceFolderError(`${path} has ${info.size} bytes, but an uploaded file can have at most ${limit}`);
  }

  const description = { name, type: "File", ...((info.mode & 0o100) !== 0 && { executable: true }) } as const;
  return { content: await readFile(path), description, leftOut: [] };
}

/** @throws StatusError, such as 409 if the Runtime has no artifact store; TransportError */
export async function uploadArtifact(
  { content, description }: LocalArtifact,
  send: SendUpload,
  options: UploadOptions = {},
): Promise<ArtifactRef> {
  const uploaded = await upload(content, send, options);
  const { stored } = await send(uploaded, options.signal);
  if (stored !== undefined) return { ...description, ...stored, ...uploaded };

  const message = "the Runtime did not report the location of the upload; upload the artifact again";
  throw new StatusError(failure(409, "Conflict", message));
}
