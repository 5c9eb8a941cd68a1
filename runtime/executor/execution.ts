/** One execution, from its start until all its processes have exited. */

import type { Background } from "#runtime/executor/background.ts";
import type { Confinement } from "#runtime/executor/confinement/setup.ts";
import { environmentOf, type Marks } from "#runtime/executor/environment.ts";
import { EventLog } from "#runtime/executor/event-log.ts";
import { argvOf, type StartFailure, startFailure } from "#runtime/executor/interpreter.ts";
import { anyLeft, type Grace, type KillDeps, type KillTarget, killAll } from "#runtime/executor/kill.ts";
import type { Libc } from "#runtime/executor/libc.ts";
import type { Memory, MemoryAccount } from "#runtime/executor/memory/port.ts";
import type { PipeSource } from "#runtime/executor/pipes.ts";
import { isProcessSignal } from "#runtime/executor/proc-scan.ts";
import { type ProcessListener, type RunningProcess, startProcess } from "#runtime/executor/process.ts";
import { ReadPacer } from "#runtime/executor/read-pacer.ts";
import type { Shims } from "#runtime/executor/shims.ts";
import type { ProcessTags } from "#runtime/executor/tags.ts";
import { startOnTerminal } from "#runtime/executor/terminal.ts";
import type { Account } from "#runtime/executor/usage/account.ts";
import type { Accounts } from "#runtime/executor/usage/accounts.ts";
import { explainBreach } from "#runtime/executor/usage/operation-limits.ts";
import {
  type Breach,
  type ExecuteRequest,
  type ExecutionExit,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutionSummary,
  ExecutorUnavailableError,
  type ExitCause,
  executionKey,
  type InputRequest,
  type OutputStream,
  type SignalRequest,
  SignalUnsupportedError,
} from "#runtime/executor-client.ts";
import { sleep } from "#system/ports.ts";

export interface ExecutionDeps extends KillDeps {
  readonly pipes: PipeSource;
  /** Absent if it is unavailable. */
  readonly libc?: Libc | undefined;
  /** Marks the processes of this executor. */
  readonly executor: string;
  readonly containerEnv: Readonly<Record<string, string | undefined>>;
  /** The command prefix for scripts whose request specifies none. */
  readonly interpreter: readonly string[];
  readonly retainedBytes: number;
  readonly memory: Memory;
  readonly accounts: Accounts;
  readonly background: Background;
  readonly tags: ProcessTags;
  readonly confinement?: Confinement | undefined;
  /** Absent if every shim must run. */
  readonly shims?: Shims | undefined;
  /** Present only on a local cluster. */
  readonly shortenTmp?: (tmp: string, namespace?: string) => string;
}

/** How long leftover processes have to exit on their own. It is also the time between SIGTERM and SIGKILL. */
const leftoverGraceMs = 1000;
const leftoverKillGraceMs = 2000;
/** How long to wait for the end of the output after all known processes have exited. */
const residueMs = 200;
/**
 * More than the kernel can buffer in two pipes or sockets, so the remaining output can be read in one call after all
 * writers have exited.
 */
const residueBytes = 1024 * 1024;
/** Less than the deadline of the agent's call, so that calls which the agent has given up do not stay in memory. */
const inputWaitMs = 20_000;
const groupPollMs = 25;
/** A script that is open for writing cannot be executed; two seconds are enough for any fork. */
const busyTries = 200;
const busyPollMs = 10;
/** A session has at most this many operations in progress, and each of them may be retrying a signal. */
const rememberedSignals = 256;

type ProcessEnd = { exitCode: number } | { signal: string };

type EndedBy = Extract<ExitCause, "cancelled" | "timed-out" | "executor-stopped">;

export class Execution implements ProcessListener {
  readonly id: ExecutionId;
  readonly log: EventLog;
  readonly #request: ExecuteRequest;
  readonly #deps: ExecutionDeps;
  readonly #startTime: number;
  readonly #memory: MemoryAccount;
  readonly #account: Account;
  readonly #earlierBreach: Breach | undefined;
  readonly #earlierKernelBreach: Breach | undefined;
  readonly #pacer: ReadPacer | undefined;
  readonly #closed = Promise.withResolvers<void>();
  readonly #ended = Promise.withResolvers<void>();
  readonly #leaderExited = new AbortController();
  /** The request IDs of the latest signals. */
  #signalled: readonly string[] = [];
  #starting: Promise<void> | undefined;
  #process: RunningProcess | undefined;
  #paused = false;
  /** The number of bytes that may still be read although the log is full. Undefined while a writer may be alive. */
  #residueLeft: number | undefined;
  #allClosed = false;
  #killing: { readonly cause: EndedBy; readonly grace: Grace; done: Promise<number> } | undefined;
  #exit: { readonly exit: ExecutionExit; readonly time: number } | undefined;

  constructor(request: ExecuteRequest, deps: ExecutionDeps) {
    const { runUid, attempt, operation } = request;
    this.id = { runUid, attempt, ...(operation !== undefined && { operation }) };
    this.#request = request;
    this.#deps = deps;
    this.#startTime = deps.clock.now();
    this.#account = deps.accounts.open(request);
    this.#earlierBreach = this.#account.breach;
    this.#earlierKernelBreach = this.#account.operations?.kernelBreach;
    this.#memory = deps.memory.open(this.id, this.#account);
    this.#account.operations?.start(operation ?? "", () => this.#memory.wasOomKilled({}));
    this.log = new EventLog(deps.retainedBytes, () => this.#continue());
    const { readIntervalMs } = request;
    this.#pacer = readIntervalMs ? new ReadPacer(deps.clock, readIntervalMs, () => this.#applyPauses()) : undefined;
  }

  get isFinished(): boolean {
    return this.#exit !== undefined;
  }

  /** Resolves when the end is recorded. */
  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  /** Resolves when the process exists, or the failure to start it is recorded. */
  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  summary(): ExecutionSummary {
    const { description } = this.#request;
    const known = {
      ...this.id,
      startTime: this.#startTime,
      lastSeq: this.log.lastSeq,
      ...(this.#process && { pid: this.#process.pid }),
      ...(description !== undefined && { description }),
    };
    return this.#exit === undefined ? known : { ...known, exit: this.#exit.exit, exitTime: this.#exit.time };
  }

  /** See `input` of the port {@link ExecutorClient}. */
  async input({ offset, data, end, terminal }: InputRequest): Promise<number> {
    await this.start();
    const { input } = this.#process ?? {};
    if (input === undefined) throw new ExecutionNotFoundError(this.id);
    if (terminal !== undefined) input.resize(terminal);

    this.log.noteInput();
    const result = Promise.withResolvers<number>();
    const onTimeout = () => result.reject(new ExecutorUnavailableError("the program has not read its input yet"));
    const cancel = this.#deps.clock.after(inputWaitMs, onTimeout);
    input.take(offset, data, end ?? false).then(result.resolve, result.reject);
    return result.promise.finally(cancel);
  }

  /** See `signal` of the port {@link ExecutorClient}. */
  async signal({ signal, requestId }: SignalRequest): Promise<void> {
    if (!isProcessSignal(signal)) throw new SignalUnsupportedError(signal);

    await this.start();
    if (this.#signalled.includes(requestId)) return;

    // Once the main process has exited, its PID may belong to an unrelated process.
    const pid = this.#leaderExited.signal.aborted ? undefined : this.#process?.pid;
    if (pid === undefined || !this.#deps.processes.signal(-pid, signal)) throw new ExecutionNotFoundError(this.id);

    this.#signalled = [...this.#signalled, requestId].slice(-rememberedSignals);
  }

  /**
   * Kills all processes, and resolves when they have exited and the result is recorded. A second call can shorten the
   * grace period.
   */
  async kill(graceMs: number, cause: EndedBy): Promise<void> {
    await this.start();
    if (this.isFinished) return;

    const due = this.#deps.clock.monotonic() + graceMs;
    if (this.#killing === undefined) {
      const grace = { due };
      this.#account.noteTermination();
      this.#killing = { cause, grace, done: killAll(this.#target(), grace, this.#deps) };
    }

    this.#killing.grace.due = Math.min(this.#killing.grace.due, due);
    await this.#ended.promise;
  }

  output(stream: OutputStream, bytes: Uint8Array): void {
    this.log.output(this.#deps.clock.now(), stream, bytes);
    this.#pacer?.noteOutput(bytes.byteLength);
    if (this.#residueLeft !== undefined) this.#residueLeft -= bytes.byteLength;
    if (this.log.full && (this.#residueLeft ?? 0) <= 0) this.#pause();
  }

  closed(): void {
    this.#allClosed = true;
    this.#closed.resolve();
  }

  exited(code: number | null, signal: string | null): void {
    // Decide the cause now, because killing processes after the first process has exited does not change its result.
    const cause = this.#killing?.cause ?? "exited";
    this.#leaderExited.abort("exited"); // without an explicit reason it would build an exception each time
    const { libc, accounts, clock } = this.#deps;
    const pid = this.#process?.pid ?? -1;
    const usage = libc?.usageOf(pid);
    if (usage !== undefined) accounts.noteExit(this.#account, pid, usage, clock.now() - this.#startTime);

    this.#account.operations?.noteExit(this.id.operation ?? "", usage ?? { cpuMs: 0, writtenBytes: 0 });
    this.#pacer?.stop();
    if (this.#pacer !== undefined) this.#applyPauses();

    void this.#settle(cause, signal === null ? { exitCode: code ?? 0 } : { signal });
  }

  async #start(): Promise<void> {
    const breach = this.#deps.accounts.takeUnreported(this.#account);
    if (breach !== undefined) {
      this.#fail({ exitCode: 126, message: breach.message, breach });
      return;
    }

    const env = environmentOf(this.#request, this.#deps.containerEnv, this.#deps.executor);
    for (const name of ["TMPDIR", "RUNNER_TEMP"])
      if (env[name] && this.#deps.shortenTmp) env[name] = this.#deps.shortenTmp(env[name], env.KRUNTIME_NAMESPACE);

    const paths = { own: this.#request.env.PATH && env.PATH, container: this.#deps.containerEnv.PATH };
    const argv = argvOf(this.#request, this.#deps.interpreter, paths);
    if ("message" in argv) {
      this.#fail(argv);
      return;
    }

    const [file = "", ...args] = argv;
    const { workingDir, input, terminal, script } = this.#request;
    const bypass = script === undefined ? undefined : this.#deps.shims?.bypass({ file, args, env, workingDir });
    const program = (bypass && (await bypass)) ?? { file, env };

    const { domains, problem } = this.#deps.confinement ?? {};
    for (let tries = 1; ; tries++) {
      try {
        if (problem !== undefined) throw new Error(problem);

        const confinedSpawn = domains?.of(this.#request).spawn;
        const command = { ...program, args, workingDir, confinedSpawn, ...(input && { input }) };
        const pipes = terminal === undefined ? await this.#deps.pipes.take() : undefined;
        const start = () =>
          terminal === undefined
            ? startProcess(command, pipes, this, this.#deps.libc)
            : startOnTerminal(command, terminal, this, this.#deps);
        this.#process = await this.#memory.within(() => this.#deps.tags.within(this.id, start));
        this.log.started(this.#deps.clock.now(), this.#process.pid);
        return;
      } catch (error) {
        // The script's writer may have forked in the meantime, and that child keeps the script open until it calls
        // exec.
        const busy = (error as NodeJS.ErrnoException).code === "ETXTBSY" && tries < busyTries;
        if (!busy) {
          this.#fail(startFailure(error, argv, paths));
          return;
        }

        await sleep(this.#deps.clock, busyPollMs);
      }
    }
  }

  /**
   * Runs after the first process exits. Stops the other processes, reads the remaining output, and records the result.
   */
  async #settle(cause: ExitCause, end: ProcessEnd): Promise<void> {
    const outOfMemory = cause === "exited" && this.#memory.wasOomKilled(end);
    if (this.id.operation === undefined) await this.#cleanUp();

    const owner = this.#request.backgroundOwner;
    let leftoverProcesses = 0;
    if (this.#killing !== undefined) {
      await this.#killing.done;
    } else if (owner !== undefined) {
      this.#deps.background.keep(this.id, { owner, target: this.#isQuiet() ? undefined : this.#target() });
    } else if (this.id.operation === undefined && !this.#isQuiet()) {
      const grace = { due: this.#deps.clock.monotonic() + leftoverKillGraceMs };
      leftoverProcesses = await killAll(this.#target(), grace, this.#deps);
    }

    this.#takeResidue();
    await this.#closedWithin(residueMs);
    this.#process?.abandonOutput();
    const isTask = this.id.operation === undefined;
    const hasFailed = !("exitCode" in end) || end.exitCode !== 0;
    const own = cause === "exited" ? await this.#settleLimits(hasFailed, outOfMemory) : undefined;
    const breach = this.#account.breach === this.#earlierBreach ? own : this.#account.breach;
    const unreported = cause === "exited" && !breach ? this.#account.operations?.takeUnreported() : undefined;
    const explanation = breach && (breach === own ? explainBreach(breach) : breach.message);
    this.#end({
      ...{ cause, ...end, leftoverProcesses },
      outOfMemory: outOfMemory || breach?.reason === "MemoryLimitExceeded",
      message: explanation ?? unreported ?? leftoverMessage(leftoverProcesses),
      ...(isTask && { usage: this.#account.usage }),
      ...(breach && { breach }),
    });
  }

  /** Checks the limits once more. For an operation of a session, returns the limit that has ended it. */
  async #settleLimits(hasFailed: boolean, outOfMemory: boolean): Promise<Breach | undefined> {
    const { accounts } = this.#deps;
    const { operations } = this.#account;
    const { operation } = this.id;
    if (operations === undefined || operation === undefined) {
      await accounts.settle(this.#account, operation === undefined);
      return undefined;
    }

    await accounts.settleOperation(this.#account);
    const denied = operations.kernelBreach === this.#earlierKernelBreach ? undefined : operations.kernelBreach;
    const wasAffected = denied?.reason === "MemoryLimitExceeded" ? outOfMemory : hasFailed;
    return operations.finish(operation) ?? (wasAffected ? denied : undefined);
  }

  /**
   * Gives processes that outlive the first process, such as the `tee` of a redirection, time to exit. Time during which
   * their output is not being read does not count.
   */
  async #cleanUp(): Promise<void> {
    const { clock } = this.#deps;
    for (let left = leftoverGraceMs; left > 0 && this.#killing === undefined && !this.#isQuiet(); ) {
      const before = clock.monotonic();
      const blocked = this.#paused;
      // While the output is open, its end signals the exit. A group that has closed its output can only be polled.
      if (this.#allClosed) await sleep(clock, groupPollMs);
      else await this.#closedWithin(groupPollMs);
      if (!blocked) left -= clock.monotonic() - before;
    }
  }

  /**
   * Whether the output is closed and the process group has exited. A later sweep handles processes that left the group
   * without output.
   */
  #isQuiet(): boolean {
    if (this.#process === undefined) return true;

    const { processes } = this.#deps;
    const hasGroupExited = !processes.groupExists(this.#process.pid);
    if (hasGroupExited) this.#takeResidue();
    if (!this.#allClosed) return false;
    // A group of zombies that PID 1 has yet to reap exists but runs nothing. Only a scan can detect this, so it is the
    // last resort.
    return hasGroupExited || !anyLeft(this.#target(), processes);
  }

  async #closedWithin(ms: number): Promise<void> {
    if (this.#allClosed) return;

    const timeout = Promise.withResolvers<void>();
    const cancel = this.#deps.clock.after(ms, timeout.resolve);
    await Promise.race([this.#closed.promise, timeout.promise]);
    cancel();
  }

  /**
   * Reads the remaining output without waiting for a reader. It is bounded because all writers have exited, and it must
   * precede the exit event.
   */
  #takeResidue(): void {
    this.#residueLeft ??= residueBytes;
    this.#continue();
  }

  #pause(): void {
    this.#paused = true;
    this.#applyPauses();
  }

  #continue(): void {
    if (!this.#paused) return;

    this.#paused = false;
    this.#applyPauses();
  }

  #applyPauses(): void {
    if (this.#paused || this.#pacer?.isResting) this.#process?.pause();
    else this.#process?.resume();
  }

  #target(): KillTarget {
    const owns = (marks: Marks) =>
      marks.executor === this.#deps.executor && executionKey(marks) === executionKey(this.id);
    if (this.#process === undefined) return { owns };
    return { owns, leader: { pid: this.#process.pid, exited: this.#leaderExited.signal } };
  }

  #fail(failure: StartFailure & Pick<ExecutionExit, "breach">): void {
    this.#end({ cause: "start-failed", outOfMemory: false, leftoverProcesses: 0, ...failure });
  }

  #end(exit: ExecutionExit): void {
    this.#account.operations?.finish(this.id.operation ?? "");
    this.#account.isSettled = this.id.operation === undefined;
    const time = this.#deps.clock.now();
    this.#memory.close();
    this.#exit = { exit, time };
    this.log.exited(time, exit);
    this.#ended.resolve();
  }
}

function leftoverMessage(count: number): string {
  if (count === 0) return "";
  return `${count} process${count === 1 ? "" : "es"} that the program left behind ${count === 1 ? "was" : "were"} killed`;
}
