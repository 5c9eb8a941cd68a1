/** Applies a session's disk limit to the files that the agent writes. The executor can only stop processes. */
import { type Files, FilesError } from "#files/port.ts";
import type { DiskSpace, ExecutionId, ExecutorClient } from "#runtime/executor-client.ts";
import type { Clock } from "#system/ports.ts";
import { size } from "#util/text.ts";

/** Commands also use space, so the executor is asked again after this long. */
const refreshMs = 1000;

export interface DiskQuotaDeps {
  readonly clock: Clock;
  readonly executor: Pick<ExecutorClient, "diskSpace">;
  readonly base: ExecutionId;
}

export class DiskQuota {
  readonly #deps: DiskQuotaDeps;
  #limitBytes = 0;
  #freeBytes = Number.POSITIVE_INFINITY;
  #refreshAt = Number.NEGATIVE_INFINITY;

  constructor(deps: DiskQuotaDeps) {
    this.#deps = deps;
  }

  /** Returns a view in which new files cannot exceed the limit. Every file operation writes a new file first. */
  limit(files: Files): Files {
    const createFile: Files["createFile"] = async (path, mode) => {
      const writer = await files.createFile(path, mode);
      return {
        write: (chunk) => this.#take(path, chunk.byteLength).then(() => writer.write(chunk)),
        setModifiedAt: (time) => writer.setModifiedAt(time),
        sync: () => writer.sync(),
        close: () => writer.close(),
      };
    };

    return new Proxy(files, {
      get(target, name: keyof Files) {
        const member = name === "createFile" ? createFile : target[name];
        return typeof member === "function" ? member.bind(target) : member;
      },
    });
  }

  async #take(path: string, bytes: number): Promise<void> {
    if (this.#deps.clock.monotonic() >= this.#refreshAt) {
      // The last measurement may not include the latest writes, so it can only reduce the free space.
      const space = await this.#ask(false);
      this.#freeBytes = Math.min(this.#freeBytes, space?.freeBytes ?? this.#freeBytes);
    }

    // Files may have been deleted in the meantime.
    if (bytes > this.#freeBytes) this.#freeBytes = (await this.#ask(true))?.freeBytes ?? this.#freeBytes;
    if (bytes > this.#freeBytes) {
      const message = `${path} does not fit into the session's disk limit of ${size(this.#limitBytes)}; delete other files first`;
      throw new FilesError("NoSpace", path, message);
    }

    this.#freeBytes -= bytes;
  }

  async #ask(measure: boolean): Promise<DiskSpace | undefined> {
    const { clock, executor, base } = this.#deps;
    this.#refreshAt = clock.monotonic() + refreshMs;
    // File operations continue while the executor is unreachable, with the space that was last known.
    const space = await executor.diskSpace?.(base, measure).catch(() => undefined);
    this.#limitBytes = space?.limitBytes ?? this.#limitBytes;
    return space;
  }
}
