/** Adapter: the logs of attempts on their way into the store, in a directory that only the agent has and that outlives it. */
import {
  appendFileSync,
  createReadStream,
  existsSync,
  openSync,
  type ReadStream,
  readdirSync,
  renameSync,
  statSync,
} from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { LogTarget } from "#stores/port.ts";

/** Two files of an attempt are kept: its newest 16 to 32 MiB. */
const defaultFileBytes = 16 * 1024 * 1024;

/** Bytes that are read once; the caller closes them. */
export interface OpenedLog {
  read(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/** Writes are synchronous: they go to the page cache, and what is printed is here, too, whenever the agent dies. */
export class LogSpool {
  readonly #directory: string;
  readonly #fileBytes: number;
  /** Bytes in the newest file, by its path. */
  readonly #logs = new Map<string, LogTarget & { bytes: number }>();

  constructor(directory: string, fileBytes = defaultFileBytes) {
    this.#directory = directory;
    this.#fileBytes = fileBytes;
    for (const name of readdirSync(directory)) {
      const [runUid = "", attempt] = name.split(".");
      const target = { runUid, attempt: Number(attempt) };
      const path = this.#path(target);
      if (target.attempt > 0)
        this.#logs.set(path, { ...target, bytes: statSync(path, { throwIfNoEntry: false })?.size ?? 0 });
    }
  }

  /** Those that have anything here. */
  get targets(): LogTarget[] {
    return [...this.#logs.values()].map(({ runUid, attempt }) => ({ runUid, attempt }));
  }

  has(target: LogTarget): boolean {
    return this.#logs.has(this.#path(target));
  }

  /** @throws an error of the disk */
  append(target: LogTarget, lines: Uint8Array): void {
    const path = this.#path(target);
    const log = this.#logs.get(path) ?? { ...target, bytes: 0 };
    this.#logs.set(path, log);
    if (log.bytes >= this.#fileBytes) {
      renameSync(path, `${path}.older`);
      log.bytes = 0;
    }
    appendFileSync(path, lines, { mode: 0o600 });
    log.bytes += lines.length;
  }

  /** The lines of an attempt; they can be read to their end also when they are removed meanwhile. */
  open(target: LogTarget): OpenedLog {
    const files: ReadStream[] = this.#files(target)
      .filter(existsSync)
      .map((path) => createReadStream(path, { fd: openSync(path, "r") }));
    return {
      async *read() {
        for (const file of files) yield* file;
      },
      async close() {
        for (const file of files) file.destroy();
      },
    };
  }

  async remove(target: LogTarget): Promise<void> {
    this.#logs.delete(this.#path(target));
    for (const path of this.#files(target)) await rm(path, { force: true });
  }

  #files(target: LogTarget): string[] {
    return [`${this.#path(target)}.older`, this.#path(target)];
  }

  #path({ runUid, attempt }: LogTarget): string {
    return join(this.#directory, `${runUid}.${attempt}`);
  }
}
