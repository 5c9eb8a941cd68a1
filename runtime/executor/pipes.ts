/**
 * Adapter that provides pipes for process output. Node.js gives children sockets instead of pipes. Unlike pipes,
 * sockets cannot be opened by name, so `echo oops > /dev/stderr` or `tee /dev/stdout` in a script would fail with "No
 * such device or address".
 */
import { spawn } from "node:child_process";
import { closeSync, constants, mkdirSync, openSync, readSync, rmSync, unlinkSync, writeSync } from "node:fs";
import type { Readable } from "node:stream";
import { outputChunkBytes } from "#runtime/link/limits.ts";
import { tryOrUndefined, unlessErrno } from "#util/fallback.ts";

/** Both ends of one pipe, open. */
export interface Pipe {
  readonly readEnd: number;
  readonly writeEnd: number;
}

export interface PipeSource {
  /**
   * Returns one pipe for each output stream. Returns undefined if this machine has no `mkfifo`, in which case sockets
   * are used.
   */
  take(): Promise<readonly [stdout: Pipe, stderr: Pipe] | undefined>;
  /** Removes what is left on disk. */
  close(): Promise<void>;
}

/** Creates anonymous pipes on demand. */
export function plainPipes(pipe: () => Pipe): PipeSource {
  return {
    async take() {
      const first = pipe();
      try {
        return [first, pipe()];
      } catch (error) {
        closePipe(first);
        throw error;
      }
    },
    async close() {},
  };
}

const batch = 64;
const refillBelow = 16;

/**
 * A fallback for when the C library is unavailable. It creates named pipes in advance, because Node.js cannot create
 * them and each `mkfifo` call takes as long as starting a program. Each pipe is used once, and is unlinked as soon as
 * it is open.
 *
 * @param directory a private directory, which is removed and recreated.
 * @param path the search path for `mkfifo`.
 */
export class NamedPipes implements PipeSource {
  readonly #directory: string;
  readonly #path: string | undefined;
  readonly #names: string[] = [];
  #createdCount = 0;
  #refill: Promise<void> | undefined;
  #unavailable = false;

  constructor(directory: string, path: string | undefined) {
    this.#directory = directory;
    this.#path = path;
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { mode: 0o700 });
    this.#startRefill();
  }

  async take(): Promise<readonly [Pipe, Pipe] | undefined> {
    while (this.#names.length < 2 && !this.#unavailable) await this.#startRefill();
    if (this.#unavailable) return undefined;

    const first = this.#open();
    try {
      const pipes = [first, this.#open()] as const;
      if (this.#names.length < refillBelow) this.#startRefill();
      return pipes;
    } catch (error) {
      closePipe(first);
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#unavailable = true;
    await this.#refill; // otherwise it would keep creating pipes in a directory that is being removed
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #open(): Pipe {
    const name = this.#names.pop();
    if (name === undefined) throw new Error("no unused named pipe is available");

    // Open the read end first without blocking. The writer then finds a reader and does not block either.
    const readEnd = openSync(name, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      return { readEnd, writeEnd: openSync(name, constants.O_WRONLY) };
    } catch (error) {
      closeSync(readEnd);
      throw error;
    } finally {
      unlinkSync(name);
    }
  }

  #startRefill(): Promise<void> {
    this.#refill ??= this.#make().finally(() => {
      this.#refill = undefined;
    });
    return this.#refill;
  }

  #make(): Promise<void> {
    const names = Array.from({ length: batch }, () => `${this.#directory}/${this.#createdCount++}`);
    return new Promise((resolve) => {
      const child = spawn("mkfifo", ["-m", "600", ...names], { stdio: "ignore", env: { PATH: this.#path } });
      child.on("error", () => {
        this.#unavailable = true;
        resolve();
      });
      child.on("exit", (code) => {
        if (code === 0 && !this.#unavailable) this.#names.push(...names);
        else this.#unavailable = true;

        resolve();
      });
    });
  }
}

/** Closes a pipe that no process received. */
export function closePipe(pipe: Pipe): void {
  closeSync(pipe.readEnd);
  closeSync(pipe.writeEnd);
}

/** More than a pipe or a terminal can hold. The limit only stops a background process that keeps writing. */
const maxFlushBytes = 1024 * 1024;

/**
 * Emits the output that a stream has buffered, and then the output that the kernel holds for it, even if the stream is
 * paused.
 * @param fd the non-blocking descriptor of the stream, if it is known
 */
export function flushOutput(stream: Readable, fd: number | undefined): void {
  if (stream.destroyed) return;

  while (stream.readableLength > 0) stream.read(Math.min(stream.readableLength, outputChunkBytes));
  if (fd === undefined) return;

  const buffer = Buffer.allocUnsafe(outputChunkBytes);
  for (let total = 0; total < maxFlushBytes; ) {
    const length = readAvailable(fd, buffer);
    if (length === 0) return;

    total += length;
    stream.emit("data", Buffer.from(buffer.subarray(0, length)));
  }
}

function readAvailable(fd: number, buffer: Buffer): number {
  return tryOrUndefined(() => readSync(fd, buffer)) ?? 0; // EAGAIN, or EIO from a terminal that no process has open
}

/** Writes to a non-blocking descriptor, and returns how many bytes it accepted. */
export function writeAvailable(fd: number, data: Uint8Array): number {
  return unlessErrno(["EAGAIN"], () => writeSync(fd, data)) ?? 0;
}

/** Keeps the slave device of a terminal open until the returned function is called. */
export function holdOpen(path: string): () => void {
  try {
    const fd = openSync(path, constants.O_RDONLY | constants.O_NOCTTY);
    return () => closeSync(fd);
  } catch {
    return () => {}; // the program is already running, and it may have locked its terminal (TIOCEXCL)
  }
}
