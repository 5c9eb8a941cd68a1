/**
 * Adapter that spools the logs of attempts before they are stored. Its directory is private to the agent and survives a restart.
 */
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

/** Two files are kept per attempt, which hold its newest 16 to 32 MiB. */
const defaultFileBytes = 16 * 1024 * 1024;

/** Bytes that are read once; the caller closes them. */
export interface OpenedLog {
  read(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/** Writes are synchronous and go to the page cache, so the spool has everything that was printed, whenever the agent dies. */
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

  /** The attempts that have spooled data. */
  get targets(): LogTarget[] {
    return [...this.#logs.values()].map(({ runUid, attempt }) => ({ runUid, attempt }));
  }

  has(target: LogTarget): boolean {
    return this.#logs.has(this.#path(target));
  }

  /** @throws a disk error */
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

  /** Opens the lines of an attempt. They can be read to the end even if they are removed in the meantime. */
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
