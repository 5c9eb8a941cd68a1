import { linePrefix } from "#api/logs/record.ts";
import type { AgentLog, LogBatch, NewestLines, Position } from "#extension-api/logs/ports.ts";
import type { Cancel } from "#system/ports.ts";
import type { RunSpans } from "../node/run-spans.ts";
import { FileLog, type FileLogOptions } from "./line-file.ts";

/** The log of an agent that this machine keeps in a file. */
export class AgentFileLog implements AgentLog {
  readonly podUid: string;
  readonly #file: FileLog;
  readonly #options: FileLogOptions;
  readonly #spans: () => RunSpans | undefined;

  constructor(podUid: string, options: FileLogOptions, spans: () => RunSpans | undefined = () => undefined) {
    this.podUid = podUid;
    this.#options = options;
    this.#spans = spans;
    this.#file = new FileLog(options);
  }

  async newest(run: string, sinceMs: number): Promise<NewestLines> {
    const end = await this.#file.end();
    return { end, batches: this.#file.backwards(prefixOf(run), end, sinceMs, this.#spans()?.of(run)) };
  }

  async has(position: Position | undefined): Promise<boolean> {
    return position === undefined || this.#file.has(position);
  }

  forwards(run: string, from: Position | undefined): AsyncIterable<LogBatch> {
    return this.#file.forwards(prefixOf(run), from, this.#spans()?.of(run));
  }

  beginsMs(): Promise<number | undefined> {
    return this.#file.beginsMs();
  }

  onGrowth(fn: () => void): Cancel {
    return this.#options.onGrowth(fn);
  }

  async settle(): Promise<boolean> {
    await this.#options.files.pipesDrained();
    return true;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

const prefixOf = (run: string) => Buffer.from(linePrefix(run));
