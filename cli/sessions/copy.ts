import { basename, join, posix } from "node:path";
import type { Session } from "#client/sessions/session.ts";
import type { CopyFiles } from "../environment.ts";
import { CliError } from "../errors.ts";

/** One side of a copy. */
export interface CopyEnd {
  /** Absent for this machine. */
  readonly session?: string;
  readonly path: string;
}

/** Reads `NAME:PATH`, or a path here. One that has a colon itself is written with `./` before it. */
export function parseEnd(text: string): CopyEnd {
  const [, session, path] = /^([a-z0-9][a-z0-9.-]*):(.*)$/s.exec(text) ?? [];
  return session === undefined ? { path: text } : { session, path: path || "." };
}

/** @throws CliError unless exactly one side is a session */
export function parseCopy(from: string, to: string) {
  const [source, target] = [parseEnd(from), parseEnd(to)];
  const name = source.session ?? target.session;
  if (name === undefined || (source.session !== undefined && target.session !== undefined)) {
    throw new CliError("one side is a session, the other one is this machine", {
      advice: "Write krt session cp FILE NAME:PATH, or krt session cp NAME:PATH FILE.",
    });
  }
  return { name, source: source.path, target: target.path, upload: source.session === undefined };
}

const isMissing = (error: unknown) => (error as { reason?: unknown }).reason === "NotFound";

/** The kind of a path in the session; undefined when there is nothing. */
async function remoteKind(session: Session, path: string) {
  if (path === ".") return "Directory";
  try {
    // Files below a name are asked for with the name itself: one look, however large its directory is.
    for await (const _ of session.listFiles(path)) break;
    return "Directory";
  } catch (error) {
    return isMissing(error) ? undefined : "File";
  }
}

/** The permission bits of a file in the session, which only its directory tells; the usual ones where that cannot be listed. */
async function remoteMode(session: Session, path: string): Promise<number> {
  const entries = await Array.fromAsync(session.listFiles(posix.dirname(path))).catch(() => []);
  return (entries.find(({ name }) => name === posix.basename(path))?.mode ?? 0o644) & 0o777;
}

/** Throws what a call of this machine's system has refused as a CliError, and anything else as it is. */
export function blameFiles(error: unknown): never {
  if (!(error instanceof Error && "syscall" in error)) throw error;
  throw new CliError(`the copy is not complete: ${error.message}`, {
    advice: "Check that path on this machine.",
    cause: error,
  });
}

/** Copies a file or a directory to a session; into `to`, where that is a directory. */
export async function upload(files: CopyFiles, session: Session, from: string, to: string): Promise<void> {
  const kind = await files.kind(from);
  if (kind === undefined) throw new CliError(`there is no file ${from}`, { advice: "Check the path." });
  const isInto = to.endsWith("/") || (await remoteKind(session, to)) === "Directory";
  const target = isInto ? posix.join(to, basename(join(process.cwd(), from))) : to;
  const copy = async (path: string, at: string): Promise<void> => {
    if ((await files.kind(path)) === "Directory") {
      await session.makeDirectory(at);
      for (const name of await files.list(path)) await copy(join(path, name), posix.join(at, name));
      return;
    }
    const mode = await files.mode(path);
    await session.writeFile(at, files.read(path), { mode });
  };
  await copy(from, target);
}

/** The same from a session. @param leftOut told of each link, pipe or socket */
export async function download(
  files: CopyFiles,
  session: Session,
  from: string,
  to: string,
  leftOut: (path: string) => void,
): Promise<void> {
  const kind = await remoteKind(session, from);
  if (kind === undefined) throw new CliError(`there is no file ${from} in the session`, { advice: "Check the path." });
  const isInto = to.endsWith("/") || (await files.kind(to)) === "Directory";
  const name = posix.basename(from);
  const target = isInto && name !== "." ? join(to, name) : to;
  const copy = async (path: string, at: string): Promise<void> => {
    await files.makeDirectory(at);
    for await (const entry of session.listFiles(path)) {
      const [below, here] = [posix.join(path, entry.name), join(at, entry.name)];
      if (entry.kind === "Directory") await copy(below, here);
      else if (entry.kind === "File") await files.write(here, session.readStream(below), entry.mode & 0o777);
      else leftOut(below);
    }
  };
  if (isInto) await files.makeDirectory(to);
  if (kind === "Directory") await copy(from, target);
  else await files.write(target, session.readStream(from), await remoteMode(session, from));
}
