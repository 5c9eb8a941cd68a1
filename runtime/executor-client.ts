/**
 * The port through which the agent starts, follows and ends processes. Two adapters exist: `grpc-executor-client.ts` speaks to
 * the executor (or a custom Runtime Server) of the Pod, `simulated-executor.ts` runs programs that are data under a
 * {@link Clock}. Both pass the same contract tests.
 */

/** One attempt of one Run. An attempt number never starts twice. */
export interface ExecutionId {
  /** UID of the Run object. */
  readonly runUid: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /**
   * Name of an operation of a session, of which an attempt has any number beside each other. Absent: the program of a task;
   * for {@link ExecutorClient.cancel} and {@link ExecutorClient.forget} the attempt with all of its operations.
   */
  readonly operation?: string;
}

/** Size of a terminal in characters. */
export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

/** More of the standard input of an operation that was started with `input`. */
export interface InputRequest extends ExecutionId {
  readonly operation: string;
  /** Bytes of input before these. What the executor has already is left out. */
  readonly offset: number;
  readonly data: Uint8Array;
  /** Nothing follows these bytes. */
  readonly end?: boolean;
  /** The new size of the terminal. */
  readonly terminal?: TerminalSize;
}

/** What to start. With `script` the command is interpreter + script + args; without it `args` is the whole command. */
export interface ExecuteRequest extends ExecutionId {
  /** The boot id that was read before the claim. An executor that has restarted since throws {@link BootIdChangedError}. */
  readonly bootId: string;
  /** Absolute path; must exist. */
  readonly workingDir: string;
  /** Absolute path of the script. One that starts with `#!` and is executable is executed directly. */
  readonly script?: string;
  /** Command prefix for the script, in place of the executor's own interpreter. */
  readonly interpreter?: readonly string[];
  readonly args: readonly string[];
  /** The user's variables, which override the container's variables. */
  readonly env: Readonly<Record<string, string>>;
  /**
   * Variables of the platform; they win over `env`. `KRUNTIME_RUN_UID` and `KRUNTIME_ATTEMPT` need not be here: the
   * executor always sets them from the id, because they mark the processes of the attempt.
   */
  readonly platformEnv?: Readonly<Record<string, string>>;
  /** Standard input is what {@link ExecutorClient.input} brings; otherwise it is /dev/null. */
  readonly input?: boolean;
  /** The program gets a terminal of this size, whose output is all of `stdout`. */
  readonly terminal?: TerminalSize;
  /** What the program leaves behind lives on until {@link ExecutorClient.cancel} comes with this name as its `runUid`. */
  readonly backgroundOwner?: string;
  /** Colon-separated directories to prepend to PATH. */
  readonly pathPrefix?: string;
}

/** Why the platform killed an execution. The decision is the agent's; the executor only remembers it. */
export type KillCause = "cancelled" | "timed-out";

/**
 * How an execution ended.
 *
 * - `exited`: the program exited, or something other than the executor killed it.
 * - `cancelled`, `timed-out`: it was still running when the agent called {@link ExecutorClient.cancel} with that cause.
 * - `executor-stopped`: the executor killed it while shutting down. This implies nothing about the program.
 * - `start-failed`: no process was created. `message` explains why, and the exit code is 127 (not found) or 126 (not
 * executable), as in shells.
 */
export type ExitCause = "exited" | KillCause | "executor-stopped" | "start-failed";

export interface ExecutionExit {
  readonly cause: ExitCause;
  /** 0 to 255; absent when a signal ended the process. */
  readonly exitCode?: number;
  /** For example `SIGKILL`. Absent if the process exited normally. */
  readonly signal?: string;
  /** Whether the process was killed for its memory use, as far as the executor can detect. */
  readonly outOfMemory: boolean;
  /** Processes that outlived the main process and were killed before the end was reported. */
  readonly leftoverProcesses: number;
  /** For people; empty when there is nothing to add to code and signal. */
  readonly message: string;
}

export type OutputStream = "stdout" | "stderr";

/** `seq` starts at 1 and rises by 1 over all events of an execution; `time` is in milliseconds since the epoch, with a fraction. */
export type ExecutionEvent =
  | { readonly kind: "started"; readonly seq: number; readonly time: number }
  | {
      readonly kind: "output";
      readonly seq: number;
      readonly time: number;
      readonly stream: OutputStream;
      /** Bytes of the stream before these. */
      readonly offset: number;
      /** Raw bytes as the process wrote them, at most 64 KiB; not cut at lines or characters. */
      readonly bytes: Uint8Array;
    }
  | { readonly kind: "exited"; readonly seq: number; readonly time: number; readonly exit: ExecutionExit };

/** One row of {@link ExecutorClient.list}. */
export interface ExecutionSummary extends ExecutionId {
  /** When Execute was accepted; milliseconds since the epoch. */
  readonly startTime: number;
  /** Sequence number of the newest event; 0 before the first. */
  readonly lastSeq: number;
  /** Present once the execution has ended, which means that its `exited` event exists. */
  readonly exit?: ExecutionExit;
  /** Present with `exit`; milliseconds since the epoch. */
  readonly exitTime?: number;
}

export interface ExecutorHealth {
  /** False: take no new work; the Pod is not ready. */
  readonly healthy: boolean;
  readonly message: string;
  /** Random for each start of the executor process. All executions and processes of an earlier boot are lost. */
  readonly bootId: string;
  /** When the executor started; milliseconds since the epoch. */
  readonly bootTime: number;
  /** Whether it runs operations of sessions. A Custom server may not. */
  readonly operations?: boolean;
  /** Those for which processes may be left: see {@link ExecuteRequest.backgroundOwner}. Absent where none ever are. */
  readonly backgroundOwners?: readonly string[];
  /**
   * Attempts that have started an operation and were not forgotten. They can have background processes even when
   * {@link ExecutorClient.list} shows none of their operations.
   */
  readonly openAttempts?: readonly ExecutionId[];
  /** When memory runs out the kernel ends the whole container. */
  readonly oomGroup?: boolean;
  /** UID of the Run that had most of the memory when the boot before this one ended; empty or absent when it is not known. */
  readonly largestBefore?: string;
}

/**
 * Every method may reject with {@link ExecutorUnavailableError}: the call may or may not have taken effect. All methods are
 * idempotent, so the answer to it is to call again.
 */
export interface ExecutorClient {
  health(signal?: AbortSignal): Promise<ExecutorHealth>;

  /**
   * Starts the process and returns without waiting for its end. Repeating it starts nothing: `alreadyRunning` is true when
   * the execution was known (running, or finished and not yet forgotten).
   *
   * @throws {BootIdChangedError} the executor is not the one that the boot id names.
   * @throws {AttemptOverError} the attempt was forgotten or cancelled before, or a later attempt of the Run is known.
   * @throws {InvalidExecuteRequestError} a field is malformed. (A program that cannot be started is no error here: it is
   * an `exited` event with cause `start-failed`.)
   */
  execute(request: ExecuteRequest): Promise<{ readonly alreadyRunning: boolean }>;

  /**
   * Delivers the events from `fromSeq` onward (0 or 1 for all retained events), one at a time and in order. It resolves after
   * `onEvent` has taken the `exited` event, or without an error when `signal` is aborted. `hasNext` indicates that another
   * event follows immediately.
   *
   * An event counts as taken when the promise of `onEvent` resolves or, if `taken` is given, when that names the event or a
   * later one. The executor may drop output that was taken. It never drops other output, and pauses the program at a limit
   * instead. After a reconnect, taken events may be repeated unless `fromSeq` excludes them, but there is never a gap. An error
   * from `onEvent` ends the watch and is rethrown.
   *
   * @throws {ExecutionNotFoundError} the executor does not know the execution.
   */
  watch(
    id: ExecutionId,
    fromSeq: number,
    onEvent: (event: ExecutionEvent, hasNext?: boolean) => void | Promise<void>,
    signal?: AbortSignal,
    taken?: () => number,
  ): Promise<void>;

  /**
   * The events up to `seq` are taken. For a reader that takes them later than they come: `taken` of {@link watch} is asked only
   * when an event comes, and of a program that is paused none does.
   */
  acknowledge(id: ExecutionId, seq: number): Promise<void>;

  /** All executions, running and finished, that were not forgotten. */
  list(): Promise<readonly ExecutionSummary[]>;

  /**
   * Sends SIGTERM to all processes of the execution, and SIGKILL after `graceMs`. It resolves when all of them have exited,
   * including any that left the process group, and the `exited` event is recorded, which needs no reader. For a finished or
   * unknown execution, it only ensures that no process is left and that the attempt never starts later. Calling it again with a
   * shorter grace period shortens the wait. The first `cause` (default `cancelled`) is reported in the `exited` event.
   */
  cancel(id: ExecutionId, graceMs: number, cause?: KillCause): Promise<void>;

  /**
   * Gives an operation more input, and resolves with the number of bytes of input that the executor has taken in all, once they
   * are on their way to the program: who waits for that is held up as the program is.
   *
   * @throws {ExecutionNotFoundError} the operation is not known, or takes no input.
   */
  input(request: InputRequest): Promise<number>;

  /**
   * Drops a finished execution with its retained output; unknown ones are ignored. Call it after the terminal write.
   *
   * @throws {StillRunningError} the execution is not over.
   */
  forget(id: ExecutionId): Promise<void>;
}

/** `uid#attempt`, with `#operation` where there is one: the key of an execution in maps and messages. */
export function executionKey({ runUid, attempt, operation }: ExecutionId): string {
  return operation === undefined ? `${runUid}#${attempt}` : `${runUid}#${attempt}#${operation}`;
}

/**
 * The executor has restarted since the boot id was read, so all earlier executions are lost.
 *
 * What to do: treat the attempt as lost, and never start it again with the same number.
 */
export class BootIdChangedError extends Error {
  override readonly name = "BootIdChangedError";
  readonly expectedBootId: string;

  constructor(expectedBootId: string, options?: ErrorOptions) {
    super(`the executor has restarted; its boot id is no longer ${expectedBootId}`, options);
    this.expectedBootId = expectedBootId;
  }
}

/**
 * The attempt was cancelled or forgotten before, or a later attempt of the Run is known: a late or repeated start.
 *
 * What to do: drop the start; the attempt's end is already decided elsewhere.
 */
export class AttemptOverError extends Error {
  override readonly name = "AttemptOverError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(
      `attempt ${id.attempt} of Run ${id.runUid} has already ended on this executor and cannot be restarted`,
      options,
    );
    this.id = id;
  }
}

/** A field of the request is malformed; the message names it. What to do: fix the caller; repeating does not help. */
export class InvalidExecuteRequestError extends Error {
  override readonly name = "InvalidExecuteRequestError";
}

/**
 * The executor does not know this execution: it was never started there, was forgotten, or the executor has restarted.
 *
 * What to do: read the health; with another boot id the attempt is lost.
 */
export class ExecutionNotFoundError extends Error {
  override readonly name = "ExecutionNotFoundError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(`attempt ${id.attempt} of Run ${id.runUid} is not known to the executor`, options);
    this.id = id;
  }
}

/** A running execution cannot be forgotten. What to do: cancel it, or wait for its `exited` event. */
export class StillRunningError extends Error {
  override readonly name = "StillRunningError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(`attempt ${id.attempt} of Run ${id.runUid} is still running; cancel it first`, options);
    this.id = id;
  }
}

/**
 * The executor gave no usable answer: no connection, a deadline passed, or the stream broke.
 *
 * What to do: the call may have taken effect. Read the health and repeat the call; all calls are idempotent.
 */
export class ExecutorUnavailableError extends Error {
  override readonly name = "ExecutorUnavailableError";
}
