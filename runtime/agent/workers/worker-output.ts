import type { OutputStream } from "#runtime/executor-client.ts";
import type { Masker } from "#runtime/logs/masker.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";

/** A line that never ends is logged in pieces of this size. */
const maxHeldBytes = 8 * 1024;
const newline = 0x0a;

/**
 * Writes one worker's output to the function's shared log in complete lines, so that concurrent calls do not mix within
 * a line.
 */
export class WorkerOutput {
  readonly #log: RunLog;
  readonly #offset: number;
  readonly #maskers: Record<OutputStream, Masker>;
  readonly #held: Record<OutputStream, Buffer> = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };

  /** @param offset the log position of this agent's first output, which must be after the output of previous agents */
  constructor(log: RunLog, offset: number) {
    this.#log = log;
    this.#offset = offset;
    this.#maskers = { stdout: log.createMasker(), stderr: log.createMasker() };
  }

  async write(stream: OutputStream, bytes: Uint8Array, time: number): Promise<void> {
    const buffered = Buffer.concat([this.#held[stream], this.#maskers[stream].push(bytes)]);
    const linesEnd = buffered.lastIndexOf(newline) + 1;
    const end = buffered.byteLength - linesEnd > maxHeldBytes ? buffered.byteLength : linesEnd;
    this.#held[stream] = buffered.subarray(end);
    if (end > 0) await this.#log.write(stream, buffered.subarray(0, end), time, this.#offset);
  }

  async end(): Promise<void> {
    for (const stream of ["stdout", "stderr"] as const) {
      const rest = Buffer.concat([this.#held[stream], this.#maskers[stream].end()]);
      this.#held[stream] = Buffer.alloc(0);
      if (rest.byteLength > 0)
        await this.#log.write(stream, Buffer.concat([rest, Buffer.of(newline)]), undefined, this.#offset);
    }
  }
}
