/**
 * Calls functions in a worker thread, and ends the thread if a call does not return. The code under test may loop or
 * hang.
 */
import { once } from "node:events";
import { parentPort, Worker } from "node:worker_threads";

type Functions = Readonly<Record<string, (argument: never) => unknown>>;

/** The code in the thread uses virtual time, so a thread that is idle for this long will never continue. */
const maxIdleMs = 30_000;

/** The CPU time of this process. Unlike the wall clock, it does not depend on the load of the machine. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Handles the calls of a `LimitedWorker`. Call it in the thread. */
export function serve(functions: Functions): void {
  parentPort?.on("message", async ({ name, argument }) => {
    try {
      parentPort?.postMessage({ result: await functions[name]?.(argument as never) });
    } catch (error) {
      parentPort?.postMessage({ error: String(error) });
    }
  });
}

export class LimitedWorker<Api extends Functions> implements AsyncDisposable {
  readonly #module: URL;
  readonly #workerData: unknown;
  #thread: Worker | undefined;

  constructor(module: URL, workerData: unknown) {
    this.#module = module;
    this.#workerData = workerData;
  }

  /**
   * Starts the thread if necessary. Make only one call at a time.
   * @throws Error if the function throws, hangs or crashes the thread
   */
  async call<Name extends keyof Api>(
    name: Name,
    argument: Parameters<Api[Name]>[0],
    maxCpuSeconds = 120,
  ): Promise<Awaited<ReturnType<Api[Name]>>> {
    const thread = this.#thread ?? this.#start();
    const idleMs = () => thread.performance.eventLoopUtilization().idle;
    const limits = { cpu: cpuSeconds() + maxCpuSeconds, idle: idleMs() + maxIdleMs };
    const hang = Promise.withResolvers<never>();
    using _watchdog = setInterval(() => {
      if (thread.threadId < 0) hang.reject(new Error("the thread has exited"));
      if (cpuSeconds() > limits.cpu || idleMs() > limits.idle) hang.reject(new Error("the code does not finish"));
    }, 500);
    thread.postMessage({ name, argument });
    const [{ result, error }] = await Promise.race([once(thread, "message"), hang.promise]).catch(async (cause) => {
      await this.stop();
      throw cause;
    });
    if (error !== undefined) throw new Error(error);
    return result;
  }

  /** Ends the thread. The next call starts a new thread. */
  async stop(): Promise<void> {
    await this.#thread?.terminate();
    this.#thread = undefined;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #start(): Worker {
    this.#thread = new Worker(this.#module, { workerData: this.#workerData, stdout: true, execArgv: [] });
    this.#thread.stdout.resume();
    return this.#thread.on("error", () => {
      this.#thread = undefined;
    });
  }
}
