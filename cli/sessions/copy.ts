import { basename, join, posix, resolve, sep } from "node:path";
import type { SessionFile } from "#api/sessions/api.ts";
import { isLocalName } from "#sdk/artifacts/local-names.ts";
import type { CopyFiles } from "#sdk/local-files.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import { type CopyProblem, FolderCopy, isLocalError, remoteJoin, specialFile } from "#sdk/sessions/folder-copy.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";
import { SourceFolderError } from "#sdk/source/folder-error.ts";
import { printable } from "#sdk/text.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

/** One side of a copy. */
export interface CopyEndpoint {
  /** Absent for this machine. */
  readonly session?: string;
  readonly path: string;
}

/** Parses `NAME:PATH` or a local path. A local path that contains a colon needs a `./` prefix. */
export function parseEndpoint(text: string, platform = process.platform): CopyEndpoint {
  const [, session, path] = /^([a-z0-9][a-z0-9.-]*):(.*)$/s.exec(text) ?? [];
  const isDrive = platform === "win32" && /^[a-z]:[\\/]/.test(text);
  return session === undefined || isDrive ? { path: text } : { session, path: path || "." };
}

/** @throws CliError unless exactly one side is a session */
export function parseCopy(from: string, to: string) {
  const source = parseEndpoint(from);
  const target = parseEndpoint(to);
  const name = source.session ?? target.session;
  if (name === undefined || (source.session !== undefined && target.session !== undefined)) {
    throw new CliError("either the source or the destination must be a path in a session, but not both", {
      advice: "Use `krt session cp FILE NAME:PATH` or `krt session cp NAME:PATH FILE`.",
    });
  }

  return { name, source: source.path, target: target.path, upload: source.session === undefined };
}

/**
 * Copies in the direction that {@link parseCopy} determined.
 * @param warn called with a line for each entry that is not copied
 */
export async function copy(
  files: CopyFiles,
  session: Sandbox,
  { source, target, upload: isUpload }: ReturnType<typeof parseCopy>,
  warn: (line: string) => void,
): Promise<void> {
  const report = new CopyReport(warn);
  try {
    await (isUpload ? upload : download)({ files, session, report: (problem) => report.add(problem) }, source, target);
  } catch (error) {
    if (error instanceof SourceFolderError) throw new CliError(error.message, { cause: error });
    if (!isLocalError(error)) throw error;
    throw new CliError(`the copy is incomplete: ${error.message}`, {
      advice: "Check the local path and its permissions.",
      cause: error,
    });
  }

  report.finish();
}

interface CopyContext {
  readonly files: CopyFiles;
  readonly session: Sandbox;
  readonly report: (problem: CopyProblem) => void;
}

/**
 * A pipe that the shell has already opened, as in `krt session cp <(command) lab:file`. A named pipe could block
 * forever.
 */
const isOpenPipe = (path: string): boolean => /^\/(dev\/stdin|(dev|proc\/self)\/fd\/\d+)$/.test(path);

async function upload(context: CopyContext, from: string, to: string): Promise<void> {
  const { files, session } = context;
  const kind = await files.kind(from);
  if (kind === undefined) throw new CliError(`file "${from}" not found`, { advice: "Check the path." });
  if (kind === "Other" && !isOpenPipe(from)) {
    throw new CliError(`${from} cannot be copied: ${specialFile}`, {
      advice: "To copy its output, use krt session exec -i NAME 'cat > FILE'.",
    });
  }

  const isInto = to.endsWith("/") || (await remoteFile(session, to))?.kind === "Directory";
  // As with `cp -r`, `DIRECTORY/.` means the contents of the directory.
  const target = isInto && !/[\\/]\.$/.test(from) ? remoteJoin(to, basename(resolve(from))) : to;
  if (kind === "Directory") await new FolderCopy(context).upload(from, target);
  else await uploadFile(context, from, target);
}

async function uploadFile({ files, session }: CopyContext, from: string, to: string): Promise<void> {
  const mode = await files.mode(from);
  await session.writeFile(to, files.read(from), mode === undefined ? {} : { mode });
}

async function download(context: CopyContext, from: string, to: string): Promise<void> {
  const { files, session } = context;
  const source = await remoteFile(session, from);
  if (source === undefined) {
    const advice = /[*?]/.test(from) ? "Wildcards are not expanded. Copy the directory instead." : "Check the path.";
    throw new CliError(`file "${from}" not found in the session`, { advice });
  }

  const isInto = to.endsWith("/") || to.endsWith(sep) || (await files.kind(to)) === "Directory";
  const name = posix.basename(from);
  const keepsName = isInto && name !== "." && name !== ".." && !/^~\/*$/.test(from);
  if (keepsName && !isLocalName(name)) {
    throw new CliError(`${name} is not a valid file name on this machine`, { advice: "Specify another name as TO." });
  }

  const target = keepsName ? join(to, name) : to;
  if (isInto) await files.makeDirectory(to);
  if (source.kind === "Directory") return new FolderCopy(context).download(from, target);
  if (((await files.kind(target)) ?? (await files.kind(target, "keep"))) === "Other") {
    throw new CliError(`${target} cannot be replaced: it is a pipe, socket, device or dangling link`, {
      advice: "To print a file, use krt session exec NAME -- cat PATH.",
    });
  }

  await files.write(target, session.readStream(from), source.mode & 0o777);
}

/** Describes a path in the session, following links. Returns undefined if nothing is there. */
async function remoteFile(session: Sandbox, path: string): Promise<SessionFile | undefined> {
  try {
    return await session.stat(path, { followLinks: true });
  } catch (error) {
    if (error instanceof OperationFailedError && error.reason === "NotFound") return undefined;
    throw error;
  }
}

/** Names each entry of a directory that is not copied, so that the copy can continue with the next entry. */
class CopyReport {
  readonly #write: (line: string) => void;
  #failures = 0;

  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  /** A failure makes the command fail at the end. A skipped entry does not. */
  add({ path, reason, isFailure }: CopyProblem): void {
    if (isFailure) this.#failures++;

    this.#write(`krt: ${printable(`${isFailure ? "could not copy" : "skipped"} ${path}: ${reason}`)}\n`);
  }

  /** @throws CliError if an entry failed */
  finish(): void {
    if (this.#failures === 0) return;
    throw new CliError(`the copy is incomplete: ${this.#failures} of the entries above could not be copied`, {
      advice: "Everything else was copied. Fix those entries and copy them again.",
      exitCode: exitCodes.failed,
    });
  }
}
