import type { ApiStatus } from "#api/meta.ts";
import { failure, type MessageSocket } from "#kube/transport.ts";
import { deniedTmpAdvice } from "#runtime/agent/attempts/denied-tmp.ts";
import { InstallFailedError } from "#runtime/agent/dependencies/errors.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import { CallFailedError, type FunctionCall, type FunctionResponse } from "#runtime/agent/workers/call.ts";
import { findHandler, type Handler } from "#runtime/agent/workers/handler.ts";
import type { InstallDependencies } from "#runtime/agent/workers/install.ts";
import { type PoolSettings, WorkerPool } from "#runtime/agent/workers/pool.ts";
import { type StarterDeps, WorkerStarter } from "#runtime/agent/workers/worker-starter.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import type { Logger } from "#system/ports.ts";

export interface FunctionDeps extends Omit<StarterDeps, "signal"> {
  readonly logger: Logger;
  /** Hides the values of Secrets in error messages and traces. */
  readonly mask: TextMask;
  /** The source directory. */
  readonly directory: string;
  /** `module.function` */
  readonly handler: string;
  readonly settings: PoolSettings;
  /** Absent if no dependencies are installed. */
  readonly install?: InstallDependencies;
  /** Called whenever `busy` changes. */
  readonly changed: () => void;
}

/**
 * A function whose handler stays loaded in warm workers and is called many times. Calls create no Kubernetes objects.
 */
export class FunctionService implements Service {
  readonly #deps: FunctionDeps;
  readonly #shutdown = new AbortController();
  readonly #closed = new AbortController();
  readonly #starter: WorkerStarter;
  readonly #pool: WorkerPool;
  #handler: Handler | undefined;
  #isEnding = false;
  #hasEnded = false;

  constructor(deps: FunctionDeps) {
    this.#deps = deps;
    this.#starter = new WorkerStarter({ ...deps, signal: this.#shutdown.signal });
    this.#pool = new WorkerPool({
      clock: deps.clock,
      logger: deps.logger,
      settings: deps.settings,
      start: () => this.#start(),
      changed: () => this.#changed(),
    });
  }

  /** Counts the calls in progress and, after a drain, the shutdown of the workers. */
  get busy(): number {
    return this.#pool.busy + (this.#isEnding && !this.#hasEnded ? 1 : 0);
  }

  get connected(): number {
    return 0;
  }

  /** @throws CallFailedError, HandlerNotFoundError or InstallFailedError when the handler cannot be loaded */
  async open(): Promise<void> {
    const { files, directory, handler, install } = this.#deps;
    const found = await findHandler(files, directory, handler);
    await this.#starter.prepare(found);
    const hooks = { note: (line: string) => this.#starter.note(line), signal: this.#closed.signal };
    this.#handler = (await install?.(found, hooks)) ?? found;
    await this.#pool.open().catch(this.#throwWithHint);
  }

  stopAccepting(): void {
    this.#isEnding = true;
    this.#pool.stopAccepting("the function is shutting down and is not accepting new calls");
    this.#changed();
  }

  close(reason: string): void {
    this.#isEnding = true;
    this.#closed.abort(new InstallFailedError(reason));
    this.#pool.close(reason);
    void this.#end();
  }

  rejection(): ApiStatus {
    return failure(400, "BadRequest", "this Run is a function, not a session; call it instead of connecting to it");
  }

  async connect(socket: MessageSocket): Promise<void> {
    socket.close();
  }

  mask(text: string): string {
    return this.#deps.mask(text);
  }

  /** @throws CallFailedError */
  call(call: FunctionCall): Promise<FunctionResponse> {
    return this.#pool.call(call).catch(this.#throwWithHint);
  }

  readonly #throwWithHint = (error: unknown): never => {
    if (!this.#deps.base.deniesTmp || !(error instanceof CallFailedError)) throw error;

    const hint = deniedTmpAdvice(`${error.message}\n${error.trace ?? ""}`);
    throw hint === undefined ? error : new CallFailedError(error.reason, `${error.message}. ${hint}`, error.trace);
  };

  #start() {
    if (this.#handler === undefined) throw new Error("the function is not open");
    return this.#starter.start(this.#handler);
  }

  #changed(): void {
    if (this.#isEnding && this.#pool.busy === 0) void this.#end();

    this.#deps.changed();
  }

  /** Ends the workers and the log. */
  async #end(): Promise<void> {
    if (this.#hasEnded) return;

    await this.#pool.end();
    await this.#starter.logged();
    if (this.#hasEnded) return;

    this.#hasEnded = true;
    await this.#deps.log.end();
    this.#deps.changed();
  }
}
