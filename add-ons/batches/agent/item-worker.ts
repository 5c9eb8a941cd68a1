import { maxItemOutputBytes } from "#api/batches/limits.ts";
import { isFilesError } from "#files/port.ts";
import { type AgentDeps, killGraceMs } from "#runtime/agent/deps.ts";
import { ExecutorCalls } from "#runtime/agent/executor-calls.ts";
import type { Breach, ExecuteRequest, ExecutionEvent, ExecutionExit } from "#runtime/executor-client.ts";
import { outputReadBytes, parseOutputs } from "#runtime/outputs/parse.ts";
import type { Cancel } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import type { Item, ItemList } from "./item-list.ts";
import type { ItemProgram } from "./item-program.ts";
import { endOf, failure, type ItemEnd, type Secrets, textOf } from "./item-result.ts";
import { ItemStream, joinOutput, type MarkedOutput } from "./item-stream.ts";

export interface WorkerContext {
  readonly deps: Pick<AgentDeps, "clock" | "random" | "executor" | "files">;
  readonly base: ExecuteRequest;
  readonly program: ItemProgram;
  /** The directory for the worker's files. */
  readonly directory: string;
  /** The parent of the items' working directories, if each item has one. */
  readonly itemsRoot?: string | undefined;
  readonly itemTimeoutMs: number | undefined;
  /** The agent learns up to this much later that an item has finished. */
  readonly readIntervalMs: number;
  readonly masking: Secrets;
  readonly signal: AbortSignal;
  onReady(): void;
  /**
   * Called once for each item that the worker has started, in order.
   * @param isDiskFull whether the executor killed the worker because of the chunk's files
   */
  onItem(item: Item, end: ItemEnd, isDiskFull?: boolean): void;
}

/** The worker could not load its program, so no item can run. */
export class WorkerStartError extends Error {
  override readonly name = "WorkerStartError";
}

/** The executor ended the worker, so the running item is not the cause. */
export class WorkerLostError extends Error {
  override readonly name = "WorkerLostError";
}

const loadTimeoutMs = 600_000;
/** Workers end themselves sooner, unless the handler blocks their exit. */
const exitTimeoutMs = 30_000;
/** A worker marks both streams after each item, so one stream is never far ahead of the other. */
const maxUnpairedBytes = 8 * 1024 * 1024;

/** One process that runs items in order. It ends early if it is asked to stop, or if an item kills it or times out. */
export class ItemWorker {
  readonly #context: WorkerContext;
  readonly #calls: ExecutorCalls;
  readonly #items: ItemList;
  readonly #operation: string;
  readonly #mark: string;
  readonly #streams: Record<"stdout" | "stderr", ItemStream>;
  readonly #unpaired: Record<"stdout" | "stderr", MarkedOutput[]> = { stdout: [], stderr: [] };
  #finished = 0;
  #isReady = false;
  #hasEnded = false;
  #stopping: Promise<void> | undefined;
  /** Why the agent killed the worker. */
  #killResult: ItemEnd | undefined;
  #cancelTimer: Cancel | undefined;
  #progressAt: number;

  constructor(items: ItemList, context: WorkerContext) {
    const id = context.deps.random.uuid();
    this.#context = context;
    this.#calls = new ExecutorCalls(context.deps, context.signal);
    this.#items = items;
    this.#operation = `items-${id}`;
    this.#mark = `\x1e${id.slice(-12)}:`;
    const stream = () => new ItemStream(this.#mark, maxItemOutputBytes);
    this.#streams = { stdout: stream(), stderr: stream() };
    this.#progressAt = context.deps.clock.monotonic();
  }

  /** The item that is running, unless the worker is loading. */
  get current(): Item | undefined {
    return this.#isReady ? this.#items.at(this.#finished) : undefined;
  }

  /** When the worker last finished an item. The time that it takes to exit is not included. */
  get progressAt(): number {
    return this.#progressAt;
  }

  get #prefix(): string {
    return `${this.#context.directory}/${this.#operation}`;
  }

  get #id() {
    const { runUid, attempt } = this.#context.base;
    return { runUid, attempt, operation: this.#operation };
  }

  /**
   * Runs the worker to its end.
   * @returns the items that have no result
   * @throws WorkerStartError, WorkerLostError, and the errors of the executor
   */
  async run(): Promise<ItemList> {
    const { deps, base, program, directory, itemsRoot = "", readIntervalMs, signal } = this.#context;
    const { files, args } = program.launch(this.#items, {
      mark: this.#mark,
      directory,
      prefix: this.#prefix,
      itemsRoot,
    });
    await Promise.all(Object.entries(files).map(([path, bytes]) => deps.files.writeFile(path, bytes)));
    const request = { ...base, ...this.#id, args, readIntervalMs };
    await this.#calls.execute(request);
    const onEvent = (event: ExecutionEvent) => {
      if (event.kind !== "output") return undefined;

      // An item can report its error while it is terminated. Output after its mark belongs to later items.
      const isKilled = this.#killResult !== undefined;
      if (isKilled && this.#unpaired[event.stream].length > 0) return undefined;

      this.#unpaired[event.stream] = this.#unpaired[event.stream].concat(this.#streams[event.stream].push(event.bytes));
      return isKilled ? undefined : this.#pair();
    };

    this.#watchTime();
    const exit = await this.#calls.watch(this.#id, onEvent).finally(() => this.#cancelTimer?.());
    signal.throwIfAborted();
    void this.#calls.forget(this.#id).catch(() => {}); // the attempt's end also removes it
    await this.#finishCurrent(exit);
    return this.#items.slice(this.#finished);
  }

  /** Asks the worker to start no more items. */
  stop(): Promise<void> {
    this.#stopping ??= this.#context.deps.files.writeFile(`${this.#prefix}.stop`, Buffer.alloc(0));
    return this.#stopping;
  }

  /** Kills the worker. The running item ends with this result. */
  kill(killResult: ItemEnd): void {
    if (this.#killResult !== undefined) return;

    this.#killResult = killResult;
    void this.#calls.cancel(this.#id, killGraceMs, "timed-out").catch(() => {}); // the attempt's end also kills it
  }

  /** Reports the items that are complete on both streams. */
  async #pair(): Promise<void> {
    const { stdout, stderr } = this.#unpaired;
    const count = Math.min(stdout.length, stderr.length);
    const errors = stderr.splice(0, count);
    for (const [at, out] of stdout.splice(0, count).entries()) {
      if (this.#killResult !== undefined) return;

      this.#progressAt = this.#context.deps.clock.monotonic();
      if (!this.#isReady) {
        this.#isReady = true;
        this.#watchTime();
        this.#context.onReady();
        continue;
      }

      const item = this.current;
      const err = errors[at];
      const end = err?.note === String(item?.index) && this.#endIn(out);
      if (!end || item === undefined || err === undefined) return this.#killOutOfSync();

      const outputs = end.exitCode !== undefined && out.note.endsWith("o") ? await this.#outputs(item, end) : undefined;
      if (this.#killResult !== undefined) {
        // The item timed out while its outputs were read, so it is reported when the worker has ended.
        stdout.unshift(out);
        stderr.unshift(err);
        return;
      }

      this.#finished++;
      this.#context.onItem(item, { ...end, ...outputs, stdout: out, stderr: err });
    }

    if (!this.#hasEnded && stdout.at(-1)?.note === "end") {
      this.#hasEnded = true;
      this.#progressAt = this.#context.deps.clock.monotonic();
      this.#watchTime();
    }

    const unpaired = [...stdout, ...stderr].reduce(
      (sum, { bytes, tail = "", note }) => sum + bytes.length + tail.length + note.length + 64,
      0,
    );
    if (unpaired > maxUnpairedBytes) this.#killOutOfSync();

    // Reading on would let the worker produce more results than the chunk can hold, before it sees the request to stop.
    await this.#stopping;
  }

  /** Returns how the current item ended, if the mark is for that item. */
  #endIn({ note }: MarkedOutput): ItemEnd | undefined {
    const start = `${this.current?.index} `;
    return note.startsWith(start) ? endOf(note.slice(start.length)) : undefined;
  }

  #killOutOfSync(): void {
    this.kill(failure("WorkerFailed", "the item interfered with the output of the process that runs the items"));
  }

  async #outputs({ index, line }: Item, { error }: ItemEnd): Promise<ItemEnd> {
    const { deps, masking, base } = this.#context;
    const values = [line, ...Object.values(base.env)];
    const path = `${this.#prefix}.outputs-${index}`;
    try {
      const parsed = parseOutputs(await deps.files.readFile(path, outputReadBytes), masking.mask, values);
      await deps.files.remove(path);
      return parsed.ok ? { outputs: parsed.outputs } : error ? {} : failure(parsed.reason, parsed.message);
    } catch (thrown) {
      if (!isFilesError(thrown)) throw thrown;
      return error ? {} : failure("OutputsInvalid", `the outputs file cannot be read: ${thrown.message}`);
    }
  }

  /** One timer serves all items, because setting a timer for each item would take longer than a fast item. */
  #watchTime(): void {
    const { deps, itemTimeoutMs } = this.#context;
    const limitMs = this.#hasEnded ? exitTimeoutMs : this.#isReady ? itemTimeoutMs : loadTimeoutMs;
    this.#cancelTimer?.();
    if (limitMs === undefined) return;

    const left = this.#progressAt + limitMs - deps.clock.monotonic();
    const description = this.#hasEnded ? "after the last item, the handler's background work" : "the item";
    if (left > 0) this.#cancelTimer = deps.clock.after(left, () => this.#watchTime());
    else this.kill(failure("Timeout", `${description} ran longer than ${formatDuration(limitMs)}`));
  }

  /** Reports the item that was current when the worker ended. */
  async #finishCurrent(exit: ExecutionExit | undefined): Promise<void> {
    const { masking, onItem } = this.#context;
    if (exit === undefined || exit.cause === "executor-stopped" || exit.cause === "cancelled") {
      throw new WorkerLostError("the executor terminated the program");
    }

    const { breach } = exit;
    const isDiskFull = breach?.reason === "DiskLimitExceeded" || breach?.reason === "DiskPressure";
    const printed = [...this.#unpaired.stdout, this.#streams.stdout.end()];
    // A worker can survive the signal, and run later items until it is killed.
    const mayHaveContinued = this.#killResult !== undefined && !this.#hasEnded;
    const stdout = joinOutput(mayHaveContinued ? printed.slice(0, 1) : printed, maxItemOutputBytes);
    const stderr = this.#unpaired.stderr[0] ?? this.#streams.stderr.end();
    const how = exit.signal === undefined ? `exited with code ${exit.exitCode}` : `was ended by ${exit.signal}`;
    if (!this.#isReady) {
      if (breach) throw isDiskFull ? new DiskBreachError(breach) : new WorkerStartError(breach.message);
      if (this.#killResult)
        throw new WorkerStartError(`the program did not load within ${formatDuration(loadTimeoutMs)}`);
      throw new WorkerStartError(textOf(stderr, masking).trim().slice(-2048) || exit.message || `the program ${how}`);
    }

    const item = this.current;
    const [marked] = this.#unpaired.stdout;
    if (item === undefined || (marked?.note === "end" && (this.#stopping || this.#finished > 0))) return;

    const returned = this.#hasEnded && exit.exitCode === 0 && marked ? this.#endIn(marked) : undefined;
    const message = `the process that ran the item ${how}${this.#hasEnded ? " while it finished its background work" : ""}`;
    const crash = failure(exit.outOfMemory ? "OutOfMemory" : "WorkerFailed", breach?.message ?? message);
    if (!this.#hasEnded) this.#progressAt = this.#context.deps.clock.monotonic();

    const end = this.#killResult ?? returned ?? crash;
    const outputs = end.error && (await this.#outputs(item, end));
    this.#finished++;
    onItem(item, { ...end, ...outputs, stdout, stderr }, isDiskFull);
  }
}

/** The chunk had too many files before its worker was ready, so no item is the cause. */
export class DiskBreachError extends Error {
  override readonly name = "DiskBreachError";
  readonly reason: Breach["reason"];

  constructor({ reason, message }: Breach) {
    super(message);
    this.reason = reason;
  }
}
