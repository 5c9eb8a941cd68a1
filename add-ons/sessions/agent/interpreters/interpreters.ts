import { hintPrefix } from "#api/logs/advice.ts";
import type { SessionFailure, SessionOperation, SessionResult } from "#api/sessions/api.ts";
import { type CodeEvent, type CodeLanguage, code } from "#api/sessions/code.ts";
import { deniedTmpAdvice } from "#runtime/agent/attempts/denied-tmp.ts";
import { errorMessage } from "#util/error-message.ts";
import type { CommandDeps } from "../commands.ts";
import type { Operation } from "../operation.ts";
import { InvalidOperationError, quote, type SessionPaths } from "../paths.ts";
import { Context } from "./context.ts";
import { CodeFailure } from "./errors.ts";
import { EventWriter } from "./event-writer.ts";
import { discard, Interpreter } from "./interpreter.ts";

export interface InterpretersDeps extends CommandDeps {
  /** The default timeout of a call, in milliseconds. */
  readonly timeoutMs: number;
}

type Request<Name extends keyof SessionOperation> = NonNullable<SessionOperation[Name]>;
type Variables = Readonly<Record<string, string>>;

/** Including the built-in contexts. */
export const maxContexts = 16;
/** The contexts that always exist. Each is named after its language. */
const builtIn: readonly CodeLanguage[] = ["python", "javascript"];
/** The executor knows an interpreter as `interpreter:CONTEXT:SERIAL`. The ID of a command cannot contain a colon. */
const prefix = "interpreter:";

export const isCodeOperation = (request: SessionOperation): boolean =>
  Object.keys(request).some((name) => Object.hasOwn(code.operations, name));

/** Performs the code interpreter's operations for one session. */
export class Interpreters {
  readonly #deps: InterpretersDeps;
  readonly #paths: SessionPaths;
  readonly #closed: AbortSignal;
  readonly #contexts = new Map<string, Context>();
  /** The contexts that an earlier agent had, and whose loss has not been reported yet. */
  readonly #lost = new Set<string>();
  #serial = 0;

  /** @param closed aborted when the session closes */
  constructor(deps: InterpretersDeps, paths: SessionPaths, closed: AbortSignal) {
    this.#deps = deps;
    this.#paths = paths;
    this.#closed = closed;
    for (const language of builtIn) this.#add(language, language, paths.commandDirectory(), {});
  }

  /** Kills the interpreters from before a restart of the agent, because the state of their calls is unknown. */
  async discardExisting(): Promise<void> {
    const { executor, base } = this.#deps;
    for (const { runUid, attempt, operation } of await executor.list()) {
      if (runUid !== base.runUid || attempt !== base.attempt || !operation?.startsWith(prefix)) continue;

      this.#lost.add(operation.split(":")[1] ?? "");
      await discard(executor, { runUid, attempt, operation });
    }
  }

  /** Makes the idle interpreters write their buffered data, before the session's files are saved. */
  async flush(): Promise<void> {
    await Promise.all(Array.from(this.#contexts.values(), (context) => context.flush()));
  }

  /** Performs the request, and adds its events to the operation. */
  async perform(operation: Operation, request: SessionOperation, cancelled: AbortSignal): Promise<void> {
    const stop = new AbortController();
    const events = new EventWriter(operation, stop.signal);
    const cancel = () => stop.abort(new CodeFailure("Cancelled", "the call was cancelled"));
    for (const signal of [cancelled, this.#closed]) signal.addEventListener("abort", cancel);
    let cancelTimeout: (() => void) | undefined;
    const startTimeout = (ms = this.#deps.timeoutMs) => {
      const failure = new CodeFailure("TimedOut", `the call exceeded its timeout of ${ms / 1000} s`);
      cancelTimeout ??= this.#deps.clock.after(ms, () => stop.abort(failure));
    };

    try {
      const { runCode } = request;
      // An explicit timeout includes the time in the queue. The default timeout starts when the call leaves the queue.
      if (runCode === undefined || runCode.timeoutMs !== undefined) startTimeout(runCode?.timeoutMs);

      const result = await (runCode === undefined
        ? this.#manage(request, stop.signal)
        : this.#run(runCode, events, stop.signal, startTimeout));
      events.add({ type: "completed", result });
    } catch (error) {
      events.add({ type: "failed", reason: reasonOf(error), message: errorMessage(error) });
    } finally {
      cancelTimeout?.();
      this.#closed.removeEventListener("abort", cancel);
      cancel(); // releases an interpreter that is waiting for the client
    }
  }

  async #run(request: Request<"runCode">, events: EventWriter, stop: AbortSignal, onDequeued: () => void) {
    const { source, language, context: name = language ?? "python", env = {} } = request;
    checkVariables("runCode", env);
    if (this.#lost.delete(name)) {
      const message = `context "${name}" and its variables were lost when the Pod's agent restarted; this call did not run`;
      throw new CodeFailure("Lost", message);
    }

    const context = this.#get(name);
    if (language !== undefined && language !== context.info.language) {
      const message = `operation.runCode.language: context "${name}" runs ${context.info.language}, not ${language}; omit the language, or use another context`;
      throw new CodeFailure("Invalid", message);
    }

    let isStarted = false;
    const onStart = () => {
      isStarted = true;
      events.add({ type: "started" });
    };

    try {
      const listener = (printed: readonly CodeEvent[]) =>
        events.print(this.#deps.base.deniesTmp ? printed.flatMap(withTmpHint) : printed);
      return { executionCount: await context.run({ source, env, stop, onDequeued, onStart, listener }) };
    } catch (error) {
      if (isStarted || error !== stop.reason) throw error;

      const why = `context "${name}" was still starting or running an earlier call`;
      throw new CodeFailure(reasonOf(error), `${errorMessage(error)} before the code started, because ${why}`);
    }
  }

  async #manage(request: SessionOperation, stop: AbortSignal): Promise<SessionResult> {
    const { createContext, restartContext, removeContext, interrupt } = request;
    if (createContext !== undefined) return { context: (await this.#create(createContext, stop)).info };

    const name = (restartContext ?? removeContext ?? interrupt)?.context;
    if (name === undefined) return { contexts: [...this.#contexts.values()].map(({ info }) => info) };

    const context = this.#get(name);
    if (interrupt !== undefined) {
      context.interrupt();
      return {};
    }

    this.#lost.delete(name);
    if (restartContext !== undefined) await context.restart(stop);
    else if (builtIn.some((language) => language === name)) await context.stop("was removed");
    else await this.#remove(context);
    return {};
  }

  async #create(request: Request<"createContext">, stop: AbortSignal): Promise<Context> {
    const { language = "python", name = `${language}-${this.#nextSerial()}`, env = {} } = request;
    checkVariables("createContext", env);
    const directory = await this.#paths.contextDirectory(request.directory ?? ".");
    if (this.#contexts.has(name)) {
      throw new CodeFailure("AlreadyExists", `context "${name}" already exists; use it, or choose another name`);
    }

    if (this.#contexts.size >= maxContexts) {
      throw new CodeFailure("Invalid", `the session already has ${maxContexts} contexts; remove one first`);
    }

    this.#lost.delete(name);
    const context = this.#add(name, language, directory, env);
    await context.restart(stop).catch(async (error: unknown) => {
      await this.#remove(context);
      throw error;
    });
    return context;
  }

  #add(name: string, language: CodeLanguage, directory: string, env: Variables): Context {
    const { base, clock, executor } = this.#deps;
    const start = () =>
      new Interpreter({ clock, executor, closed: this.#closed }, language, {
        ...base,
        operation: `${prefix}${name}:${this.#nextSerial()}`,
        workingDir: directory,
        env: { ...base.env, ...env },
      });
    const context = new Context({ name, language, directory: this.#paths.withAlias(directory) }, start, clock);
    this.#contexts.set(name, context);
    return context;
  }

  #remove(context: Context): Promise<void> {
    const { name } = context.info;
    if (this.#contexts.get(name) === context) this.#contexts.delete(name);
    return context.remove();
  }

  #get(name: string): Context {
    const context = this.#contexts.get(name);
    if (context !== undefined) return context;

    const names = [...this.#contexts.keys()].join(", ");
    throw new CodeFailure("NotFound", `context "${name}" not found; create it, or use one of ${names}`);
  }

  /** The time distinguishes this agent's serials from an earlier agent's serials. */
  #nextSerial(): string {
    this.#serial = Math.max(this.#serial + 1, Math.floor(this.#deps.clock.now()));
    return this.#serial.toString(36);
  }
}

function withTmpHint(event: CodeEvent): CodeEvent[] {
  const hint = event.type === "error" && deniedTmpAdvice(event.error.message);
  return hint ? [{ type: "text", stream: "stderr", text: `${hintPrefix}${hint}\n` }, event] : [event];
}

function checkVariables(operation: string, env: Variables): void {
  for (const [name, value] of Object.entries(env)) {
    if (name !== "" && !name.includes("=") && !(name + value).includes("\0")) continue;

    const rule = "a name must not be empty or contain '=', and neither a name nor a value can contain NUL";
    throw new CodeFailure("Invalid", `operation.${operation}.env: ${quote(name)} is not valid; ${rule}`);
  }
}

function reasonOf(error: unknown): SessionFailure {
  if (error instanceof CodeFailure) return error.reason;
  return error instanceof InvalidOperationError ? "Invalid" : "Lost";
}
