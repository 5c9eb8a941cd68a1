import { hintPrefix } from "#api/logs/advice.ts";
import type { Files } from "#files/port.ts";
import {
  type ExecuteRequest,
  type ExecutionExit,
  ExecutionNotFoundError,
  type ExecutorClient,
} from "#runtime/executor-client.ts";
import type { RunLog } from "#runtime/logs/run-log.ts";
import type { Clock, Random } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { deniedTmpAdvice } from "../attempts/denied-tmp.ts";
import { withPackages } from "../dependencies/context.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import { programFiles } from "../handlers/program-files.ts";
import { describeExit, endGraceMs } from "../run-command.ts";
import { CallFailedError } from "./call.ts";
import type { Handler } from "./handler.ts";
import type { StartedWorker } from "./pool.ts";
import { ShellLink } from "./shell-link.ts";
import type { Worker } from "./worker.ts";
import { WorkerOutput } from "./worker-output.ts";
import type { WorkerPort } from "./worker-port.ts";

export interface StarterDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly executor: ExecutorClient;
  readonly files: Files;
  readonly port: Promise<WorkerPort>;
  /** What every worker is started with. */
  readonly base: ExecuteRequest;
  /** A directory for the programs of the workers. */
  readonly programs: string;
  /** A directory for bodies of calls that a shell reads. */
  readonly inputs: string;
  readonly log: RunLog;
  readonly maxAnswerBytes: number;
  readonly signal: AbortSignal;
}

/**
 * How long a worker has to flush and exit after its connection closes. A Python worker waits up to six seconds for
 * leftovers.
 */
const flushMs = 8000;
/** How long a failed call waits to learn whether its worker exceeded a limit. */
const breachWaitMs = 2000;

/**
 * Starts the workers of one function. They are operations of its attempt, so the executor tracks and stops their
 * processes.
 */
export class WorkerStarter {
  readonly #deps: StarterDeps;
  readonly #calls: ExecutorCalls;
  readonly #offset: number;
  /** The operations whose output is still being logged. */
  readonly #followed = new Map<string, Promise<unknown>>();
  #hasHinted = false;

  constructor(deps: StarterDeps) {
    this.#deps = deps;
    this.#calls = new ExecutorCalls(deps, deps.signal, { outlivesSignal: true });
    // This exceeds what an earlier agent can have logged at half a megabyte per second, and fits in the 15 digits of a
    // log cursor.
    this.#offset = Math.floor(deps.clock.now() / 1000) * 500_000;
  }

  /** Stops the workers that an earlier agent left, and installs the program. */
  async prepare({ program }: Handler): Promise<void> {
    const { executor, files, base, programs } = this.#deps;
    for (const { runUid, attempt, operation } of await this.#calls.retry(() => executor.list())) {
      if (runUid !== base.runUid || attempt !== base.attempt || operation === undefined) continue;

      await this.#end(operation);
    }

    await Promise.all(Object.entries(programFiles(programs, program)).map((file) => files.writeFile(...file)));
  }

  async start(handler: Handler): Promise<StartedWorker> {
    const operation = `worker-${this.#deps.random.uuid()}`;
    const end = async (mayFlush = false) => {
      // A shell has no buffers to flush.
      if (mayFlush && handler.program !== "worker.sh") await this.#within(flushMs, this.#followed.get(operation));

      await this.#end(operation);
    };

    // A shell's connection is its output, so it ends together with the process.
    if (handler.program === "worker.sh") return { worker: await this.#shell(handler, operation), end };

    const { worker, exit } = await this.#connected(handler, operation);
    const whyKilled = async () => (await this.#within(breachWaitMs, exit).catch(() => undefined))?.breach?.message;
    return { worker, end, whyKilled };
  }

  /** Writes a line to the function's log. */
  note(line: string): Promise<void> {
    const { log, clock } = this.#deps;
    return new WorkerOutput(log, this.#offset).write("stderr", Buffer.from(`${line}\n`), clock.now());
  }

  /** Resolves when everything that the workers have printed is in the log. */
  async logged(): Promise<void> {
    await Promise.all(this.#followed.values());
  }

  async #connected(
    handler: Handler,
    operation: string,
  ): Promise<{ worker: Worker; exit: Promise<ExecutionExit | undefined> }> {
    const { random, maxAnswerBytes } = this.#deps;
    const port = await this.#deps.port;
    const secret = random.uuid();
    const expected = port.expect(operation, secret);
    try {
      const worker = JSON.stringify({ name: operation, secret, maxAnswerBytes });
      await this.#execute(handler, operation, [port.path, ...handler.args], { KRUNTIME_WORKER: worker });
      const exit = this.#follow(operation);
      const link = await Promise.race([expected.connected, exit]);
      if (link === undefined || !("ready" in link))
        throw new CallFailedError("HandlerFailed", `the worker did not start: ${describeExit(link)}`);

      void exit.then((end) => link.close(`the worker ended: ${describeExit(end)}`));
      return { worker: link, exit };
    } finally {
      expected.forget();
    }
  }

  async #shell(handler: Handler, operation: string): Promise<Worker> {
    const { executor, files, random, base, inputs, maxAnswerBytes } = this.#deps;
    const id = { runUid: base.runUid, attempt: base.attempt, operation };
    let offset = 0;
    const link: ShellLink = new ShellLink({
      connection: {
        write: (data) => {
          const at = offset;
          offset += data.byteLength;
          this.#calls
            .retry(() => executor.input({ ...id, offset: at, data }))
            .catch((error: unknown) => link.close(`the worker is not accepting calls: ${errorMessage(error)}`));
        },
        // An error means that the worker has already exited.
        destroy: () => void executor.input({ ...id, offset, data: new Uint8Array(), end: true }).catch(() => {}),
      },
      maxAnswerBytes,
      mark: () => random.uuid(),
      async writeInput(body) {
        const path = `${inputs}/${operation}`;
        await files.writeFile(path, body);
        return path;
      },
    });
    await this.#execute(handler, operation, handler.args, {}, true);
    void this.#follow(operation, (bytes) => link.receive(Buffer.from(bytes))).then((end) =>
      link.close(`the worker ended: ${describeExit(end)}`),
    );
    return link;
  }

  async #execute(
    { program, interpreter, packages }: Handler,
    operation: string,
    args: readonly string[],
    platformEnv: Readonly<Record<string, string>>,
    input = false,
  ): Promise<void> {
    const { base, programs } = this.#deps;
    const request: ExecuteRequest = {
      ...base,
      operation,
      script: `${programs}/${program}`,
      interpreter,
      args,
      platformEnv: { ...base.platformEnv, ...platformEnv },
      ...(input && { input }),
    };
    await this.#calls.execute(packages === undefined ? request : withPackages(request, packages));
  }

  /**
   * Logs a worker's output until it exits.
   * @param onStdout receives the standard output instead of the log
   */
  #follow(operation: string, onStdout?: (bytes: Uint8Array) => void): Promise<ExecutionExit | undefined> {
    const { base, log } = this.#deps;
    const output = new WorkerOutput(log, this.#offset);
    const following = this.#calls
      .watch({ runUid: base.runUid, attempt: base.attempt, operation }, async (event) => {
        if (event.kind !== "output") return;
        if (onStdout !== undefined && event.stream === "stdout") onStdout(event.bytes);
        else await output.write(event.stream, event.bytes, event.time);
        if (event.stream === "stderr") await this.#hintOnce(event.bytes);
      })
      .catch((error: unknown) => {
        if (error instanceof ExecutionNotFoundError) return undefined;
        throw error;
      })
      .then(async (exit) => {
        await output.end();
        return exit;
      });
    return this.#track(operation, following);
  }

  /** Shell handlers and web applications print their errors, so their callers get no hint. */
  async #hintOnce(stderr: Uint8Array): Promise<void> {
    const hint = this.#deps.base.deniesTmp && !this.#hasHinted && deniedTmpAdvice(Buffer.from(stderr).toString());
    if (!hint) return;

    this.#hasHinted = true;
    await this.note(hintPrefix + hint);
  }

  #track<T>(operation: string, following: Promise<T>): Promise<T> {
    const tracked = following.catch(() => {}).finally(() => this.#followed.delete(operation));
    this.#followed.set(operation, tracked);
    return following;
  }

  /** Returns undefined if the work takes longer than `ms`. */
  #within<T>(ms: number, work: Promise<T> | undefined): Promise<T | undefined> {
    const timeout = Promise.withResolvers<undefined>();
    const cancel = this.#deps.clock.after(ms, () => timeout.resolve(undefined));
    return Promise.race([work, timeout.promise]).finally(cancel);
  }

  async #end(operation: string): Promise<void> {
    const { base } = this.#deps;
    const id = { runUid: base.runUid, attempt: base.attempt, operation };
    await this.#calls.cancel(id, endGraceMs);
    // Forgetting discards unread output, and the last lines often explain why a worker ended.
    await this.#followed.get(operation);
    await this.#calls.forget(id);
  }
}
