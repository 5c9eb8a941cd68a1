/** `krt artifact download` */
import { artifactState, describeLoss } from "#api/artifacts/expiry.ts";
import { readArtifactLifetime } from "#clients/artifact-owner.ts";
import type { ArtifactEntry } from "#sdk/artifacts/artifact-refs.ts";
import { createArtifacts } from "#sdk/artifacts/artifacts.ts";
import { foldedName, isLocalName } from "#sdk/artifacts/local-names.ts";
import { openAhead } from "#sdk/open-ahead.ts";
import { printable, size } from "#sdk/text.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { findHolder, listHeldArtifacts, longName, pickArtifact } from "./find-artifacts.ts";
import { forEachItem } from "./for-each-name.ts";

export interface DownloadFlags {
  readonly to?: string;
  readonly overwrite?: true;
  readonly unpack?: true;
}

export async function downloadArtifact(
  name: string,
  artifact: string,
  flags: DownloadFlags,
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { entries, requireAvailable } = await readArtifacts(name, cluster);
  const entry = pickArtifact(entries, artifact, name);
  requireAvailable(entry, artifact);
  if (flags.unpack && entry.ref.type !== "Directory") {
    throw new CliError(`artifact "${artifact}" is a file, and --unpack applies only to directory artifacts`, {
      advice: "Omit --unpack.",
    });
  }

  const path = flags.to ?? `${entry.name}${extensionOf(entry, flags)}`;
  if (flags.to === undefined && !isLocalName(path)) {
    throw new CliError(`${path} is not a valid file name on this machine`, {
      advice: "Choose another file with --to.",
    });
  }

  const transfer = { signal: cluster.env.interrupted, showsProgress: () => true };
  const code = await report(save(entry, path, flags, transfer, cluster), cluster);
  if (code === exitCodes.succeeded && entry.ref.type === "Directory" && !flags.unpack && !isArchiveName(path))
    cluster.env.err.write(
      `Hint: ${path} is a .tar.gz archive. To get a directory, delete the file and add --unpack.\n`,
    );
  return code;
}

/**
 * Writes each artifact to a directory, under the name that `krt artifact list` shows. Reports a failure and continues.
 */
export async function downloadAll(name: string, flags: DownloadFlags, cluster: ClusterContext): Promise<ExitCode> {
  const { env } = cluster;
  const { runName, entries, requireAvailable } = await readArtifacts(name, cluster);
  if (entries.length === 0) throw new CliError(`${name} has no artifacts`, { exitCode: exitCodes.rejected });

  const directory = (flags.to || runName).replace(/\/+$/, "");
  const usedPaths = new Set<string>();
  let awaited: ArtifactEntry | undefined;
  async function saveInDirectory(entry: ArtifactEntry, signal: AbortSignal): Promise<string> {
    const artifact = longName(entry);
    requireAvailable(entry, artifact);
    const file = `${artifact}${extensionOf(entry, flags)}`;
    const problem = pathProblem(file, usedPaths);
    if (problem !== undefined) {
      throw new CliError(`cannot download artifact "${artifact}", because ${problem}`, {
        advice: "Download it separately, and choose a file with --to.",
        exitCode: exitCodes.failed,
      });
    }

    usedPaths.add(foldedName(file));
    const path = `${directory}/${file}`;
    await env.copies.makeDirectory(path.slice(0, path.lastIndexOf("/") + 1)).catch((error: unknown) => {
      throw downloadError(error, path);
    });
    return save(entry, path, flags, { signal, showsProgress: () => entry === awaited }, cluster);
  }

  const downloads: Promise<string>[] = [];
  function start(entry: ArtifactEntry, signal: AbortSignal): Promise<string> {
    const download = saveInDirectory(entry, signal);
    downloads.push(download);
    return download;
  }

  try {
    return await forEachItem(openAhead(entries, start, env.interrupted), cluster, ([entry, download]) => {
      awaited = entry;
      return report(download, cluster);
    });
  } finally {
    // Aborted downloads remove their temporary directories before krt exits.
    await Promise.allSettled(downloads);
  }
}

/** With `--overwrite`, one artifact could otherwise replace another, for example on a file system that ignores case. */
function pathProblem(file: string, usedPaths: ReadonlySet<string>): string | undefined {
  if (!file.split("/").every((part) => isLocalName(part))) return `${file} is not a valid path on this machine`;

  // The files of a failed step must not end up in an unpacked artifact that has the name of the step.
  const taken = file
    .split("/")
    .map((_, index, parts) => parts.slice(0, index + 1).join("/"))
    .find((path) => usedPaths.has(foldedName(path)));
  return taken === undefined ? undefined : `another artifact has the path ${taken}`;
}

async function readArtifacts(name: string, cluster: ClusterContext) {
  const holder = await findHolder(name, cluster);
  const entries = await listHeldArtifacts(holder, cluster);
  const lifetime = await readArtifactLifetime(cluster.client, holder.object);
  function requireAvailable({ ref }: ArtifactEntry, artifact: string): void {
    const state = artifactState(ref, lifetime, cluster.clock.now());
    if (state === "Available") return;
    throw new CliError(`artifact "${artifact}" of ${name} ${describeLoss(state)}`, {
      exitCode: exitCodes.failed,
      advice: "Run its job again to produce a new one.",
    });
  }

  return { runName: holder.object.metadata.name, entries, requireAvailable };
}

const isArchiveName = (name: string): boolean => /\.t(ar\.)?gz$/.test(name);

const extensionOf = ({ name, ref }: ArtifactEntry, { unpack }: DownloadFlags): string =>
  ref.type === "Directory" && !unpack && !isArchiveName(name) ? ".tar.gz" : "";

interface Transfer {
  readonly signal: AbortSignal;
  /** Concurrent downloads share one line of the terminal. */
  showsProgress(): boolean;
}

/** Downloads an artifact, and returns `path`. */
async function save(
  entry: ArtifactEntry,
  path: string,
  flags: DownloadFlags,
  { signal, showsProgress }: Transfer,
  { env, client }: ClusterContext,
): Promise<string> {
  const artifacts = createArtifacts({ client, files: env.downloads, clock: env.clock, random: env.random });
  const download = (file: string, overwrite: boolean) =>
    artifacts.download(entry, file, {
      overwrite,
      signal,
      onProgress(bytes, total) {
        if (env.err.isTerminal && showsProgress()) env.err.write(Buffer.from(`\r${size(bytes)} of ${size(total)}   `));
      },
    });

  try {
    if (flags.unpack && entry.ref.type === "Directory") {
      const { unpackDirectory } = await import("#sdk/artifacts/unpack-directory.ts");
      await unpackDirectory(entry.ref, path, (archive) => download(archive, true), signal);
    } else {
      if (!flags.overwrite && (await env.downloads.exists(path))) throw existingFile(path);
      await download(path, flags.overwrite === true);
    }
  } catch (error) {
    throw downloadError(error, path);
  }

  return path;
}

/** Waits for a download, and prints its path. */
async function report(download: Promise<string>, { env }: ClusterContext): Promise<ExitCode> {
  let path: string;
  try {
    path = await download;
  } catch (error) {
    if (env.interrupted.aborted) return exitCodes.interrupted;
    throw error;
  } finally {
    if (env.err.isTerminal) env.err.write(Buffer.from("\r\u001b[K"));
  }

  env.out.write(`${path}\n`);
  return exitCodes.succeeded;
}

const existingFile = (path: string): CliError =>
  new CliError(`${path} already exists`, {
    exitCode: exitCodes.failed,
    advice: "To replace it, add --overwrite. To keep it, choose another path with --to.",
  });

/** Converts download errors and file system errors into CliErrors. */
function downloadError(error: unknown, path: string): unknown {
  if (!(error instanceof Error)) return error;
  if (error.name === "ArtifactNotReadableError")
    return new CliError(error.message, { exitCode: exitCodes.failed, cause: error });
  if (error.name === "ArtifactDamagedError") {
    return new CliError(error.message, {
      exitCode: exitCodes.failed,
      cause: error,
      advice: "No file was written. Try again.",
    });
  }

  if (error.name === "ArtifactInvalidError") {
    return new CliError(`cannot unpack into ${path}: ${printable(error.message)}`, {
      exitCode: exitCodes.failed,
      cause: error,
      advice: "No file was written. To download the archive itself, omit --unpack.",
    });
  }

  const { code } = error as { code?: unknown };
  if (typeof code !== "string") return error;
  return new CliError(`cannot write ${path}: ${error.message}`, {
    cause: error,
    advice: "Choose another path with --to.",
  });
}
