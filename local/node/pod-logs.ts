import type { LogRecord } from "#api/logs/record.ts";
import { recordsOf } from "#api/logs/record-line.ts";
import type { BasePorts, Cancel } from "#system/ports.ts";
import { isInside } from "#util/paths.ts";
import type { RunSpans } from "./run-spans.ts";

/** Appends to logs; the adapter is `file-lines.ts`. */
export interface LineFiles {
  /**
   * @param lines complete lines, including their line endings
   * @throws a disk error, in which case nothing was appended
   */
  append(path: string, lines: Uint8Array): void;
  /** Returns undefined if it is not known where the log has the lines of each Run. */
  spansOf?(path: string): RunSpans | undefined;
  /** Closes the files below a directory that is being removed. Only adapters that keep files open need it. */
  releaseBelow?(directory: string): void;
}

/** How much output of one container can wait for disk space. Readers report the lines that did not fit. */
const maxUnwrittenBytes = 32 * 1024 * 1024;
const retryMs = 100;

/** The output that a container printed while its file could not be written, oldest first. */
interface Unwritten {
  readonly batches: Uint8Array[];
  bytes: number;
  cancelRetry: Cancel;
}

/**
 * The output of all Pods' agents. It is stored in files per container, as the kubelet does, and streamed to clients
 * that follow a Run. While the disk is full, the output waits in memory. Blocking the agent instead would keep its Runs
 * from finishing and freeing their space.
 */
export class PodLogs {
  readonly #files: LineFiles;
  readonly #followers = new Set<(record: LogRecord) => void>();
  readonly #readers = new Map<string, Set<() => void>>();
  readonly #unwritten = new Map<string, Unwritten>();
  readonly #deps: Pick<BasePorts, "clock" | "logger">;

  constructor(files: LineFiles, deps: Pick<BasePorts, "clock" | "logger">) {
    this.#files = files;
    this.#deps = deps;
  }

  /** Accepts complete lines that a container printed. */
  take(path: string, lines: Uint8Array): void {
    this.#store(path, lines);
    if (this.#followers.size === 0) return;

    for (const line of Buffer.from(lines).toString("utf8").split("\n")) {
      for (const record of recordsOf(line)) {
        if (record.last) continue;

        for (const follow of this.#followers) follow(record);
      }
    }
  }

  /** Calls `follower` with every new record of every Run, except the markers at the end of attempts. */
  follow(follower: (record: LogRecord) => void): Cancel {
    this.#followers.add(follower);
    return () => this.#followers.delete(follower);
  }

  /** Calls `grown` whenever lines were appended to a file. */
  onGrowth(path: string, grown: () => void): Cancel {
    const readers = this.#readers.get(path) ?? new Set();
    this.#readers.set(path, readers);
    const reader = () => grown();
    readers.add(reader);
    return () => {
      readers.delete(reader);
      if (readers.size === 0 && this.#readers.get(path) === readers) this.#readers.delete(path);
    };
  }

  spansOf(path: string): RunSpans | undefined {
    return this.#files.spansOf?.(path);
  }

  /** Closes the logs in a directory after its Pod is deleted. */
  releaseBelow(directory: string): void {
    for (const [path, { cancelRetry }] of this.#unwritten) {
      if (!isInside({ path, directory })) continue;

      cancelRetry();
      this.#unwritten.delete(path);
    }

    this.#files.releaseBelow?.(directory);
  }

  #store(path: string, lines: Uint8Array): void {
    const unwritten = this.#unwritten.get(path);
    if (unwritten !== undefined) {
      if (unwritten.bytes >= maxUnwrittenBytes) return;

      unwritten.batches.push(lines);
      unwritten.bytes += lines.length;
      return;
    }

    try {
      this.#append(path, lines);
    } catch (error) {
      this.#deps.logger.error("could not store a container's output; retrying", { path, error });
      this.#unwritten.set(path, { batches: [lines], bytes: lines.length, cancelRetry: this.#retryLater(path) });
    }
  }

  #retryLater(path: string): Cancel {
    return this.#deps.clock.after(retryMs, () => {
      const unwritten = this.#unwritten.get(path);
      if (unwritten === undefined) return;

      let written = 0;
      try {
        for (const lines of unwritten.batches) {
          this.#append(path, lines);
          unwritten.bytes -= lines.length;
          written++;
        }

        this.#unwritten.delete(path);
      } catch {
        unwritten.batches.splice(0, written);
        unwritten.cancelRetry = this.#retryLater(path);
      }
    });
  }

  #append(path: string, lines: Uint8Array): void {
    this.#files.append(path, lines);
    for (const grown of this.#readers.get(path) ?? []) grown();
  }
}
