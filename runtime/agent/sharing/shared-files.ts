/**
 * Reads `$KRUNTIME_ENV` and `$KRUNTIME_PATH`. The files are checked twice. The check at the end of a Run reports a
 * problem. The check at the start of the next Run removes the entries, so they are also removed after a lost attempt or
 * an agent restart.
 */
import { hash } from "node:crypto";
import type { WorkspaceLayout } from "#files/layout.ts";
import { type Files, isFilesError } from "#files/port.ts";
import { errorMessage } from "#util/error-message.ts";
import { maxDeniedOptions } from "#util/node-options.ts";
import { type CheckedFile, checkEntries, type SharedFile, sharedLimits, variableOf } from "./entries.ts";

/** A shared file cannot be read, for a reason that no Run has caused. */
export class SharedFileError extends Error {
  override readonly name = "SharedFileError";
}

export interface SharedFiles extends Readonly<Record<SharedFile, CheckedFile>> {
  /** The values that the last Run received, and that could span several lines. */
  readonly values: readonly string[];
  /** The options that the last Run must not export in `NODE_OPTIONS`. */
  readonly deniedOptions: readonly string[];
}

/** Enough for the variables of a Run and the variables that it inherits. */
const maxRecordBytes = 4 * 1024 * 1024;

/**
 * @param secrets the values of the last Run's Secrets, which are never recorded
 * @throws SharedFileError
 */
export async function readSharedFiles(
  files: Files,
  workspace: WorkspaceLayout,
  secrets: readonly string[] = [],
): Promise<SharedFiles> {
  // A program that corrupts the record could just as well write the entries itself.
  const record = await readShared(files, workspace.lastWriter, maxRecordBytes);
  const text = record instanceof Uint8Array ? new TextDecoder().decode(record) : "";
  const [envMark = "", pathMark = "", denied = "", ...values] = text.split("\0", 4 * sharedLimits.keys);
  const deniedOptions = denied.split("\n", maxDeniedOptions).filter(Boolean);

  async function check(file: SharedFile, mark: string): Promise<CheckedFile> {
    const content = (await readShared(files, workspace[file])) ?? new Uint8Array();
    if (content instanceof Uint8Array)
      return checkEntries(file, content, { values, secrets, deniedOptions, earlierLines: linesBefore(content, mark) });

    const message = `${variableOf(file)} cannot be read: ${content.message}`;
    return { content: new Uint8Array(), entries: [], problem: { message, isInjection: false } };
  }

  const [env, path] = await Promise.all([check("env", envMark), check("path", pathMark)]);
  return { env, path, values, deniedOptions };
}

/** Records what a Run starts with. A variable cannot contain NUL, so that character separates the fields. */
export async function recordWriter(
  files: Files,
  workspace: WorkspaceLayout,
  { env, path, values, deniedOptions }: SharedFiles,
): Promise<void> {
  const fields = [markOf(env.content), markOf(path.content), deniedOptions.join("\n"), ...values];
  await replaceShared(files, workspace.lastWriter, Buffer.from(fields.join("\0")));
}

const markOf = (content: Uint8Array): string => `${content.length} ${hash("sha256", content)}`;

/** Returns 0 if the Run has overwritten the file instead of appending to it. */
function linesBefore(content: Uint8Array, mark: string): number {
  if (mark === "") return 0;

  const before = content.subarray(0, Number.parseInt(mark, 10));
  return markOf(before) === mark ? before.filter((byte) => byte === 0x0a).length : 0;
}

/** Returns undefined if the file is missing, and the error if a program has made the file unreadable. */
export async function readShared(
  files: Files,
  path: string,
  maxBytes: number = sharedLimits.totalBytes + 1,
): Promise<Uint8Array | Error | undefined> {
  try {
    // Most steps have none of these files, and an error costs more than this call.
    if ((await files.stat(path)) === undefined) return undefined;
    return await files.readFile(path, maxBytes);
  } catch (error) {
    if (isFilesError(error, "Missing")) return undefined;
    if (isFilesError(error, "Unsafe", "WrongKind", "Denied")) return error;
    throw new SharedFileError(`${path} cannot be read: ${errorMessage(error)}`);
  }
}

/** Writes a file, even if a program has put a link or a directory in its place. */
export async function replaceShared(files: Files, path: string, content: Uint8Array): Promise<void> {
  const existing = await files.stat(path);
  if (existing !== undefined && existing.kind !== "File") await files.remove(path);

  await files.writeFile(path, content);
}
