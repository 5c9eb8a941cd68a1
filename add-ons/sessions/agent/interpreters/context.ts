import type { CodeContext } from "#api/sessions/code.ts";
import type { Clock } from "#system/ports.ts";
import { Semaphore } from "#util/semaphore.ts";
import { CodeFailure } from "./errors.ts";
import type { CodeListener, Interpreter } from "./interpreter.ts";

export interface CodeCall {
  readonly source: string;
  readonly env: Readonly<Record<string, string>>;
  /** Aborted with a {@link CodeFailure} when the call is cancelled or times out. */
  readonly stop: AbortSignal;
  /** Called when no earlier call is left. */
  readonly onDequeued: () => void;
  /** Called just before the interpreter receives the code. */
  readonly onStart: () => void;
  readonly listener: CodeListener;
}

/** How long cancelled or timed-out code has to react to the interrupt before its interpreter is killed. */
export const interruptGraceMs = 5000;

/** A named interpreter that runs one call at a time. It starts on demand, and again after it has ended. */
export class Context {
  readonly #identity: Omit<CodeContext, "state">;
  readonly #start: () => Interpreter;
  readonly #clock: Clock;
  readonly #lock = new Semaphore(1);
  #interpreter: Interpreter | undefined;
  /** Set while a call holds the lock. */
  #call: { isInterrupted: boolean } | undefined;
  #isRemoved = false;

  constructor(identity: Omit<CodeContext, "state">, start: () => Interpreter, clock: Clock) {
    this.#identity = identity;
    this.#start = start;
    this.#clock = clock;
  }

  get info(): CodeContext {
    const isStopped = this.#interpreter === undefined || this.#interpreter.end !== undefined;
    return { ...this.#identity, state: this.#call !== undefined ? "Busy" : isStopped ? "Stopped" : "Idle" };
  }

  /**
   * @returns the number of calls that the interpreter has run
   * @throws CodeFailure
   */
  run(call: CodeCall): Promise<number> {
    return this.#lock.run(async () => {
      const activeCall = { isInterrupted: false };
      this.#call = activeCall;
      try {
        call.onDequeued();
        const interpreter = await this.#whenReady(call.stop);
        call.onStart();
        const finished = interpreter.run(call.source, call.env, call.listener);
        if (activeCall.isInterrupted) interpreter.interrupt();

        await this.#supervise(interpreter, finished, call.stop);
        return interpreter.count;
      } finally {
        this.#call = undefined;
      }
    }, call.stop);
  }

  async flush(): Promise<void> {
    await this.#interpreter?.flush();
  }

  interrupt(): void {
    if (this.#call === undefined) return;

    this.#call.isInterrupted = true;
    this.#interpreter?.interrupt();
  }

  /** Fails the running call. Waiting calls run in the new interpreter. */
  async restart(stop: AbortSignal): Promise<void> {
    await this.stop("was restarted");
    await this.#whenReady(stop);
  }

  async remove(): Promise<void> {
    this.#isRemoved = true;
    await this.stop("was removed");
  }

  /** Kills the interpreter on request, so the next call does not need to report the loss. */
  async stop(end: string): Promise<void> {
    const interpreter = this.#interpreter;
    this.#interpreter = undefined;
    await interpreter?.kill(end);
  }

  async #whenReady(stop: AbortSignal): Promise<Interpreter> {
    stop.throwIfAborted();
    if (this.#isRemoved) throw new CodeFailure("NotFound", `context "${this.#identity.name}" was removed`);

    const interpreter = this.#interpreter ?? this.#start();
    this.#interpreter = interpreter;
    const stopped = Promise.withResolvers<void>();
    const onStop = () => stopped.resolve();
    stop.addEventListener("abort", onStop);
    await Promise.race([stopped.promise, interpreter.hasStarted || interpreter.ready]);
    stop.removeEventListener("abort", onStop);
    stop.throwIfAborted();
    if (interpreter.end !== undefined) throw this.#loss(interpreter, " before this call, which did not run");
    return interpreter;
  }

  async #supervise(interpreter: Interpreter, finished: Promise<void>, stop: AbortSignal): Promise<void> {
    let cancelKill = () => {};
    const interrupt = () => {
      interpreter.interrupt();
      const end = `was killed, because the code did not stop within ${interruptGraceMs / 1000} seconds`;
      cancelKill = this.#clock.after(interruptGraceMs, () => void interpreter.kill(end));
    };

    stop.addEventListener("abort", interrupt);
    if (stop.aborted) interrupt();

    await finished;
    stop.removeEventListener("abort", interrupt);
    cancelKill();
    const loss = interpreter.end === undefined ? undefined : this.#loss(interpreter);
    if (stop.reason instanceof CodeFailure) {
      const outcome = loss?.message ?? "the code was interrupted, and its variables are kept";
      throw new CodeFailure(stop.reason.reason, `${stop.reason.message}; ${outcome}`);
    }

    if (loss !== undefined) throw loss;
  }

  /** Reports the end of an interpreter once. The next call starts a new one. */
  #loss(interpreter: Interpreter, when = ""): CodeFailure {
    if (this.#interpreter === interpreter) this.#interpreter = undefined;

    const description = `the interpreter of context "${this.#identity.name}" ${interpreter.end}`;
    return new CodeFailure(
      "Lost",
      interpreter.hasStarted ? `${description}${when}; its variables are lost` : description,
    );
  }
}
