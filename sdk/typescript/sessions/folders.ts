/** `uploadFolder` and `downloadFolder`. */
import type { FolderResult } from "#api/sessions/files.ts";
import { warnAboutLeftOut } from "../source/left-out.ts";
import { printable } from "../text.ts";
import { OperationFailedError } from "./errors.ts";
import { type CopyProblem, FolderCopy, type FolderCopyDeps } from "./folder-copy.ts";
import type { FolderOptions } from "./session-files.ts";

const defaultMaxBytes = 10 * 1024 ** 3;
const maxEntries = 1_000_000;
const namedFailures = 5;

type FolderDeps = Pick<FolderCopyDeps, "files" | "session">;

export function uploadFolder(deps: FolderDeps, from: string, to: string, options: FolderOptions) {
  return copyFolder(deps, options, async (copy) => warnAboutLeftOut(from, { leftOut: await copy.upload(from, to) }));
}

export function downloadFolder(deps: FolderDeps, from: string, to: string, options: FolderOptions) {
  return copyFolder(deps, options, (copy) => copy.download(from, to));
}

async function copyFolder(
  deps: FolderDeps,
  { maxBytes = defaultMaxBytes, signal }: FolderOptions,
  start: (copy: FolderCopy) => Promise<void>,
): Promise<FolderResult> {
  if (!(maxBytes >= 0)) throw new RangeError(`maxBytes is ${maxBytes}; use a number of bytes that is 0 or more`);

  signal?.throwIfAborted();
  const problems: CopyProblem[] = [];
  let entryCount = 0;
  let sizeBytes = 0;
  const copy = new FolderCopy({
    ...deps,
    report: (problem) => problems.push(problem),
    onProgress(entries, bytes) {
      signal?.throwIfAborted();
      entryCount += entries;
      sizeBytes += bytes;
      if (entryCount > maxEntries)
        throw new RangeError(`the folder has more than ${maxEntries} entries; copy it in parts`);
      if (sizeBytes > maxBytes)
        throw new RangeError(`the folder has more than ${maxBytes} bytes; raise maxBytes to copy it`);
    },
  });
  await start(copy);
  const failures = problems.filter(({ isFailure }) => isFailure);
  if (failures.length > 0) {
    const lines = failures.slice(0, namedFailures).map(({ path, reason }) => printable(`${path}: ${reason}`));
    const summary = `could not copy ${failures.length} of the entries; everything else was copied`;
    throw new OperationFailedError("FileFailed", [summary, ...lines].join("\n"));
  }

  return { fileCount: copy.fileCount, sizeBytes, skipped: problems.map(({ path, reason }) => ({ path, reason })) };
}
