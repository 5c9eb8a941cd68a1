/**
 * Named pipes for the output of a program. Node.js cannot create pipes, and starting `mkfifo` is slow, so the steps of
 * a job reuse them.
 */
import { spawnSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, readSync, renameSync, statSync } from "node:fs";
import { unlessErrno } from "#util/fallback.ts";

export interface PipeDirectories {
  /** Holds the pipes while no program uses them. */
  readonly spare: string;
  /** A directory that the caller deletes after the program has exited. */
  readonly temporary: string;
}

export interface Pipes {
  /** The file descriptors for stdout and stderr. */
  readonly ends: readonly { readonly readEnd: number; readonly writeEnd: number }[];
  /** Reads the available output. If no process can write any more, closes the pipes and returns true. */
  readToEnd(onOutput: (stream: "stdout" | "stderr", chunk: Buffer) => void): boolean;
  /** Passes the pipes on to the next program. Call it only if no process still writes to them. */
  release(): void;
}

/** Returns `undefined` if the image has no `mkfifo`. */
export function openPipes({ spare, temporary }: PipeDirectories): Pipes | undefined {
  const directory = mkdtempSync(`${temporary}/pipes-`);
  const paths = [`${directory}/stdout`, `${directory}/stderr`];
  const isReused = move(spare, directory) && paths.every((path) => statSync(path, { throwIfNoEntry: false })?.isFIFO());
  if (!isReused && spawnSync("mkfifo", paths, { stdio: "ignore" }).status !== 0) return undefined;

  const ends = paths.map((path) => ({
    readEnd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
    writeEnd: openSync(path, constants.O_WRONLY),
  }));
  return {
    ends,
    readToEnd(onOutput) {
      const hasEnded = ends.every(({ readEnd }, index) =>
        reachesEnd(readEnd, (chunk) => onOutput(index === 0 ? "stdout" : "stderr", chunk)),
      );
      if (hasEnded) for (const { readEnd } of ends) closeSync(readEnd);
      return hasEnded;
    },
    release: () => void move(directory, spare),
  };
}

/** Reads at most twice, because a background process could write without end. */
function reachesEnd(fd: number, onChunk: (chunk: Buffer) => void): boolean {
  for (let reads = 0; reads < 2; reads++) {
    const buffer = Buffer.allocUnsafe(64 * 1024);
    const length = unlessErrno(["EAGAIN"], () => readSync(fd, buffer));
    if (length === undefined) return false;
    if (length === 0) return true;

    onChunk(buffer.subarray(0, length));
  }

  return false;
}

/**
 * Renaming is atomic, so two programs never get the same pipes. It fails if the source is missing or the target
 * contains files.
 */
function move(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch {
    return false;
  }
}
