/** Named pipes for the output of a program. Node.js cannot create pipes, and starting `mkfifo` is slow, so the steps of a job reuse them. */
import { spawnSync } from "node:child_process";
import { constants, mkdtempSync, openSync, renameSync, statSync } from "node:fs";

export interface PipeDirectories {
  /** Holds the pipes while no program uses them. */
  readonly spare: string;
  /** A directory that the caller deletes after the program has exited. */
  readonly temporary: string;
}

export interface Pipes {
  /** The file descriptors for stdout and stderr. */
  readonly ends: readonly { readonly readEnd: number; readonly writeEnd: number }[];
  /** Passes the pipes on to the next program. Call it only if no process still writes to them. */
  release(): void;
}

/** Returns `undefined` if the image has no `mkfifo`. */
export function openPipes({ spare, temporary }: PipeDirectories): Pipes | undefined {
  const directory = mkdtempSync(`${temporary}/pipes-`);
  const paths = [`${directory}/stdout`, `${directory}/stderr`];
  const isReused = move(spare, directory) && paths.every((path) => statSync(path, { throwIfNoEntry: false })?.isFIFO());
  if (!isReused && spawnSync("mkfifo", paths, { stdio: "ignore" }).status !== 0) return undefined;
  return {
    ends: paths.map((path) => ({
      readEnd: openSync(path, constants.O_RDONLY | constants.O_NONBLOCK),
      writeEnd: openSync(path, constants.O_WRONLY),
    })),
    release: () => void move(directory, spare),
  };
}

/** Renaming is atomic, so two programs never get the same pipes. It fails if the source is missing or the target contains files. */
function move(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch {
    return false;
  }
}
