import { basename, join, posix, resolve, sep } from "node:path";
import { isLocalName } from "#sdk/artifacts/local-names.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";
import type { CopyFiles } from "../environment.ts";
import { CliError } from "../errors.ts";
import { CopyReport, isLocalError } from "./copy-report.ts";

/** One side of a copy. */
export interface CopyEnd {
  /** Absent for this machine. */
  readonly session?: string;
  readonly path: string;
}

/** Parses `NAME:PATH` or a local path. A local path that contains a colon needs a `./` prefix. */
export function parseEnd(text: string): CopyEnd {
  const [, session, path] = /^([a-z0-9][a-z0-9.-]*):(.*)$/s.exec(text) ?? [];
  const isDrive = process.platform === "win32" && /^[a-z]:\\/.test(text);
  return session === undefined || isDrive ? { path: text } : { session, path: path || "." };
}

/** @throws CliError unless exactly one side is a session */
export function parseCopy(from: string, to: string) {
  const [source, target] = [parseEnd(from), parseEnd(to)];
  const name = source.session ?? target.session;
  if (name === undefined || (source.session !== undefined && target.session !== undefined)) {
    throw new CliError("either the source or the destination must be a path in a session, but not both", {
      advice: "Use `krt session cp FILE NAME:PATH` or `krt session cp NAME:PATH FILE`.",
    });
  }
  return { name, source: source.path, target: target.path, upload: source.session === undefined };
}

/** Copies in the direction that {@link parseCopy} determined. @param warn called with a line for each entry that is not copied */
export async function copy(
  files: CopyFiles,
  session: Sandbox,
  { source, target, upload: isUpload }: ReturnType<typeof parseCopy>,
  warn: (line: string) => void,
): Promise<void> {
  const report = new CopyReport(warn);
  try {
    await (isUpload ? upload : download)({ files, session, report }, source, target);
  } catch (error) {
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
  readonly report: CopyReport;
}

const notUtf8 = "its name is not valid UTF-8";
const special = "it is a pipe, socket or device";

/** A pipe that the shell has already opened, as in `krt session cp <(command) lab:file`. A named pipe could block forever. */
const isOpenPipe = (path: string): boolean => /^\/(dev\/stdin|(dev|proc\/self)\/fd\/\d+)$/.test(path);

async function upload(context: CopyContext, from: string, to: string): Promise<void> {
  const { files, session } = context;
  const kind = await files.kind(from);
  if (kind === undefined) throw new CliError(`file "${from}" not found`, { advice: "Check the path." });
  if (kind === "Other" && !isOpenPipe(from)) {
    throw new CliError(`${from} cannot be copied: ${special}`, {
      advice: "To copy its output, use krt session exec -i NAME 'cat > FILE'.",
    });
  }
  const isInto = to.endsWith("/") || (await remoteKind(session, to)) === "Directory";
  // As with `cp -r`, `DIRECTORY/.` means the contents of the directory.
  const target = isInto && !/[\\/]\.$/.test(from) ? remoteJoin(to, basename(resolve(from))) : to;
  if (kind === "Directory") await uploadDirectory(context, from, target, []);
  else await uploadFile(context, from, target);
}

async function uploadFile({ files, session }: CopyContext, from: string, to: string): Promise<void> {
  const mode = await files.mode(from);
  await session.writeFile(to, files.read(from), mode === undefined ? {} : { mode });
}

/** @param ancestors the real paths of the directories that are being copied */
async function uploadDirectory(
  context: CopyContext,
  from: string,
  to: string,
  ancestors: readonly string[],
): Promise<void> {
  const { files, session, report } = context;
  const { realPath, entries } = await files.list(from);
  if (ancestors.some((ancestor) => join(ancestor, sep).startsWith(join(realPath, sep)))) {
    return report.skip(
      from,
      "it is a symbolic link to one of its parent directories, which would cause an endless loop",
    );
  }
  await session.makeDirectory(to);
  for (const { name, validName } of entries) {
    const [local, remote] = [join(from, name), remoteJoin(to, name)];
    await report.attempt(local, async () => {
      if (!validName) return report.skip(local, notUtf8);
      const kind = await files.kind(local);
      if (kind === "Directory") await uploadDirectory(context, local, remote, [...ancestors, realPath]);
      else if (kind === "File") await uploadFile(context, local, remote);
      else
        report.skip(
          local,
          kind === "Other" ? special : "it is a broken symbolic link, or it was deleted during the copy",
        );
    });
  }
}

async function download(context: CopyContext, from: string, to: string): Promise<void> {
  const { files, session } = context;
  const kind = await remoteKind(session, from);
  if (kind === undefined) {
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
  if (kind === "Directory") return downloadDirectory(context, from, target);
  if (((await files.kind(target)) ?? (await files.kind(target, "keep"))) === "Other") {
    throw new CliError(`${target} cannot be replaced: it is a pipe, socket, device or dangling link`, {
      advice: "To print a file, use krt session exec NAME -- cat PATH.",
    });
  }
  await files.write(target, session.readStream(from), await remoteMode(session, from));
}

async function downloadDirectory(context: CopyContext, from: string, to: string): Promise<void> {
  const { files, session, report } = context;
  const entries = await Array.fromAsync(session.listFiles(from));
  await files.makeDirectory(to);
  const byFoldedName = new Map<string, string>();
  for (const { name, kind, mode, validName } of entries) {
    const [remote, local] = [remoteJoin(from, name), join(to, name)];
    await report.attempt(remote, async () => {
      if (validName === false) return report.skip(remote, notUtf8);
      if (kind === "Symlink" || kind === "Other")
        return report.skip(remote, kind === "Other" ? special : "it is a link");
      if (!isLocalName(name)) return report.fail(remote, "its name is not valid on this machine");
      const folded = name.normalize().toLowerCase();
      const twin = byFoldedName.get(folded);
      if (twin !== undefined && (await isSameEntry(files, to, twin, name))) {
        return report.fail(remote, `the local file system treats its name as identical to ${twin}`);
      }
      byFoldedName.set(folded, name);
      if (kind === "Directory") return downloadDirectory(context, remote, local);
      // The session chooses these names, so it must not be able to write through a link to some other file on this machine.
      if ((await files.kind(local, "keep")) === "Other")
        return report.fail(remote, `${local} is a link or a special file`);
      await files.write(local, session.readStream(remote), mode & 0o777);
    });
  }
}

/** Whether `second` refers to the entry `first`, which happens where the file system ignores case. */
async function isSameEntry(files: CopyFiles, directory: string, first: string, second: string): Promise<boolean> {
  if ((await files.kind(join(directory, second))) === undefined) return false;
  const { entries } = await files.list(directory);
  return entries.filter(({ name }) => name === first || name === second).length < 2;
}

/** Unlike `posix.join`, this leaves `..` for the session to resolve, and does not turn a file named `~` into the home directory. */
function remoteJoin(directory: string, name: string): string {
  const prefix = directory.replace(/\/+$/, "");
  return prefix === "." && name !== "~" ? name : `${prefix}/${name}`;
}

/** Returns the kind of a path in the session, or undefined if nothing is there. */
async function remoteKind(session: Sandbox, path: string): Promise<"File" | "Directory" | undefined> {
  if (path === ".") return "Directory";
  try {
    for await (const _ of session.listFiles(path)) break;
    return "Directory";
  } catch (error) {
    if (error instanceof OperationFailedError && error.reason === "NotFound") return undefined;
    // If this is really a directory that cannot be listed, reading or writing it reports the problem.
    if (error instanceof OperationFailedError && error.reason === "FileFailed") return "File";
    throw error;
  }
}

/** Returns the permission bits of a file in the session, which only a listing reports. The fallback is 0o644. */
async function remoteMode(session: Sandbox, path: string, linksLeft = 40): Promise<number> {
  const directory = posix.dirname(path);
  const entries = await Array.fromAsync(session.listFiles(directory)).catch(() => []);
  const { kind, mode = 0, target } = entries.find(({ name }) => name === posix.basename(path)) ?? {};
  if (target === undefined || linksLeft === 0) return kind === "File" ? mode & 0o777 : 0o644;
  return remoteMode(session, target.startsWith("/") ? target : `${directory}/${target}`, linksLeft - 1);
}
