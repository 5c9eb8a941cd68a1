/**
 * The port through which the agent starts, follows and stops processes. It has two adapters, which pass the same
 * contract tests. `link/remote-executor.ts` sends these types to the Pod's executor, and
 * `testing/simulated-executor.ts` runs programs described as data under a {@link Clock}.
 */

import type { RunUsage } from "#api/kinds/limits.ts";
import type { LimitAmounts, LimitReason } from "#api/runs/limits.ts";
import type { ConfinementReport } from "#api/runtimes/confinement.ts";

/** One attempt of one Run. An attempt number never starts twice. */
export interface ExecutionId {
  /** UID of the Run object. */
  readonly runUid: string;
  /** Number of the attempt, from 1. */
  readonly attempt: number;
  /**
   * The name of a session operation. An attempt can have any number of concurrent operations. If it is absent, the ID
   * refers to a task's program or, for {@link ExecutorClient.cancel} and {@link ExecutorClient.forget}, to the attempt
   * with all its operations.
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
  /** The offset of this data in the input. The executor skips bytes that it already has. */
  readonly offset: number;
  readonly data: Uint8Array;
  /** Nothing follows these bytes. */
  readonly end?: boolean;
  /** The new size of the terminal. */
  readonly terminal?: TerminalSize;
}

/** A signal for the process group of an operation. */
export interface SignalRequest extends ExecutionId {
  readonly operation: string;
  /** For example `SIGINT`. */
  readonly signal: string;
  /** Identifies the call, so that a retry does not send the signal twice. */
  readonly requestId: string;
}

export interface AccountRequest extends ExecutionId {
  /** Overrides the executor's default limits. The files in `directories` belong to the attempt. */
  readonly limits?: AttemptLimits | undefined;
}

interface AttemptLimits extends LimitAmounts {
  readonly directories: readonly string[];
  /** Whether only the operation that exceeds a limit is killed, instead of all processes of the attempt. */
  readonly perOperation?: boolean;
  /** The size of the attempt's copy of its packages, which does not count toward `disk`. Any request can increase it. */
  readonly exemptBytes?: number;
}

/** The disk limit of an attempt, and how much of it is left. */
export interface DiskSpace {
  readonly limitBytes: number;
  readonly freeBytes: number;
}

/** Why the executor killed the processes of an attempt. */
export interface Breach {
  readonly reason: LimitReason;
  /** Gives the limit and the usage. */
  readonly message: string;
}

/** What to start. With `script` the command is interpreter + script + args; without it `args` is the whole command. */
export interface ExecuteRequest extends AccountRequest {
  /**
   * The boot id that was read before the claim. An executor that has restarted since throws {@link BootIdChangedError}.
   */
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
   * The platform's variables, which override `env`. `KRUNTIME_RUN_UID` and `KRUNTIME_ATTEMPT` can be omitted. The
   * executor always sets them from the id, because they mark the attempt's processes.
   */
  readonly platformEnv?: Readonly<Record<string, string>>;
  /** Whether standard input comes from {@link ExecutorClient.input}. Otherwise it is /dev/null. */
  readonly input?: boolean;
  /** The program gets a terminal of this size, and all its output is reported as `stdout`. */
  readonly terminal?: TerminalSize;
  /**
   * Processes that the program leaves behind keep running until {@link ExecutorClient.cancel} is called with this name
   * as its `runUid`.
   */
  readonly backgroundOwner?: string;
  /** Colon-separated directories to prepend to PATH. */
  readonly pathPrefix?: string;
  /** The directories of the workspace volume that a confined program can use. */
  readonly allowedPaths?: readonly string[];
  /** Further directories, whose files a confined program can only read and execute. */
  readonly readOnlyPaths?: readonly string[];
  /** Whether a confined program must not read or write the files in /tmp. */
  readonly deniesTmp?: boolean;
  /** How long the executor may wait between reads of the program's output, to receive many small writes at once. */
  readonly readIntervalMs?: number;
  /** A short description for people, which {@link ExecutorClient.list} returns. */
  readonly description?: string;
}

/** Why the platform killed an execution. The agent decides, and the executor only records the cause. */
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
  /** A human-readable explanation. Empty if it would add nothing to the exit code and signal. */
  readonly message: string;
  /** What a task has used. Absent for an operation. */
  readonly usage?: RunUsage;
  /** Set if the attempt exceeded a limit during this execution. */
  readonly breach?: Breach;
}

export type OutputStream = "stdout" | "stderr";

/**
 * `seq` starts at 1 and increases by 1 across all events of an execution. `time` is in fractional milliseconds since
 * the epoch.
 */
export type ExecutionEvent =
  | { readonly kind: "started"; readonly seq: number; readonly time: number; readonly pid?: number }
  | {
      readonly kind: "output";
      readonly seq: number;
      readonly time: number;
      readonly stream: OutputStream;
      /** The offset of these bytes in the stream. */
      readonly offset: number;
      /** Raw bytes as the process wrote them, at most 64 KiB. They are not aligned to lines or characters. */
      readonly bytes: Uint8Array;
    }
  | { readonly kind: "exited"; readonly seq: number; readonly time: number; readonly exit: ExecutionExit };

/** One row of {@link ExecutorClient.list}. */
export interface ExecutionSummary extends ExecutionId {
  /** When Execute was accepted; milliseconds since the epoch. */
  readonly startTime: number;
  /** Sequence number of the newest event; 0 before the first. */
  readonly lastSeq: number;
  /** The ID of the main process in the executor's container. Absent before it starts. */
  readonly pid?: number;
  /** See {@link ExecuteRequest.description}. */
  readonly description?: string;
  /** Present once the execution has ended, which means that its `exited` event exists. */
  readonly exit?: ExecutionExit;
  /** Present with `exit`; milliseconds since the epoch. */
  readonly exitTime?: number;
}

export interface ExecutorHealth {
  /** If false, the Pod is not ready and must accept no new work. */
  readonly healthy: boolean;
  readonly message: string;
  /** Random for each start of the executor process. All executions and processes of an earlier boot are lost. */
  readonly bootId: string;
  /** When the executor started; milliseconds since the epoch. */
  readonly bootTime: number;
  /**
   * The owners that may still have processes. See {@link ExecuteRequest.backgroundOwner}. Absent if the executor never
   * keeps any.
   */
  readonly backgroundOwners?: readonly string[];
  /**
   * Attempts that have started an operation and were not forgotten. They can have background processes even when
   * {@link ExecutorClient.list} shows none of their operations.
   */
  readonly openAttempts?: readonly ExecutionId[];
  /** Whether the kernel kills the whole container when it runs out of memory. */
  readonly oomGroup?: boolean;
  /** The UID of the Run that used the most memory when the previous boot ended. Empty or absent if it is unknown. */
  readonly largestBefore?: string;
  /** The latest breach of each attempt that has one. */
  readonly breaches?: readonly (ExecutionId & { readonly breach: Breach })[];
  /** Describes the storage that is nearly full. Empty or absent if there is enough space. */
  readonly diskPressure?: string;
  /** The storage that the Pod's Runs share. */
  readonly storages?: readonly StorageUsage[];
  /** Present if the Runtime has turned confinement on. */
  readonly confinement?: ConfinementReport | undefined;
}

/**
 * Every method may reject with {@link ExecutorUnavailableError}, in which case the call may or may not have taken
 * effect. All methods are idempotent, so retry the call.
 */
export interface ExecutorClient {
  health(signal?: AbortSignal, options?: HealthOptions): Promise<ExecutorHealth>;

  /**
   * Starts the process and returns without waiting for it to exit. Repeating the call starts nothing. `alreadyRunning`
   * is true if the execution was known (running, or finished and not yet forgotten).
   *
   * @throws {BootIdChangedError} the boot id does not match this executor.
   * @throws {AttemptEndedError} the attempt was already forgotten or cancelled, or a later attempt of the Run is known.
   * @throws {InvalidExecuteRequestError} a field is malformed. (A program that cannot be started causes an `exited`
   * event with cause `start-failed` instead of an error.)
   */
  execute(request: ExecuteRequest): Promise<{ readonly alreadyRunning: boolean }>;

  /**
   * Delivers the events from `fromSeq` onward (0 or 1 for all retained events), one at a time and in order. It resolves
   * after `onEvent` has taken the `exited` event, or without an error when `signal` is aborted. `hasNext` indicates
   * that another event follows immediately.
   *
   * An event counts as taken when the promise of `onEvent` resolves or, if `taken` is given, when that names the event
   * or a later one. The executor may drop output that was taken. It never drops other output, and pauses the program at
   * a limit instead. After a reconnect, taken events may be repeated unless `fromSeq` excludes them, but there is never
   * a gap. An error from `onEvent` ends the watch and is rethrown.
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
   * Marks the events up to `seq` as taken. A reader that takes events after they arrive needs this, because `taken` of
   * {@link watch} is only checked when an event arrives, and a paused program produces no events.
   */
  acknowledge(id: ExecutionId, seq: number): Promise<void>;

  /**
   * Returns what an attempt has used so far, or undefined if that is unknown. With `limits`, it also begins to enforce
   * them for an attempt that has no execution yet.
   */
  account(request: AccountRequest): Promise<RunUsage | undefined>;

  /**
   * Returns undefined if the attempt has no disk limit.
   * @param measure whether to measure the directories first, instead of using their last known size
   */
  diskSpace?(id: ExecutionId, measure: boolean): Promise<DiskSpace | undefined>;

  /** All executions, running and finished, that were not forgotten. */
  list(): Promise<readonly ExecutionSummary[]>;

  /**
   * Sends SIGTERM to all processes of the execution, and SIGKILL after `graceMs`. It resolves when all of them have
   * exited, including any that left the process group, and the `exited` event is recorded, which needs no reader. For a
   * finished or unknown execution, it only ensures that no process is left and that the attempt never starts later.
   * Calling it again with a shorter grace period shortens the wait. The first `cause` (default `cancelled`) is reported
   * in the `exited` event.
   */
  cancel(id: ExecutionId, graceMs: number, cause?: KillCause): Promise<void>;

  /**
   * Sends more input to an operation. Resolves with the total number of input bytes that the executor has accepted,
   * once they are on their way to the program. Awaiting the result therefore applies the program's backpressure.
   *
   * @throws {ExecutionNotFoundError} the operation is unknown, or accepts no input.
   */
  input(request: InputRequest): Promise<number>;

  /**
   * Sends a signal to the process group of a running operation.
   *
   * @throws {ExecutionNotFoundError} the operation is unknown, or its main process has exited.
   * @throws {SignalUnsupportedError} the executor cannot send this signal.
   */
  signal(request: SignalRequest): Promise<void>;

  /**
   * Drops a finished execution with its retained output; unknown ones are ignored. Call it after the terminal write.
   *
   * @throws {StillRunningError} the execution is not over.
   */
  forget(id: ExecutionId): Promise<void>;
}

/** Returns the key of an execution for maps and messages: `uid#attempt`, followed by `#operation` if there is one. */
export function executionKey({ runUid, attempt, operation }: ExecutionId): string {
  return operation === undefined ? `${runUid}#${attempt}` : `${runUid}#${attempt}#${operation}`;
}

/**
 * The executor has restarted since the boot id was read, so all earlier executions are lost. Treat the attempt as lost,
 * and never start it again with the same number.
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
 * The start is late or repeated, because the attempt was already cancelled or forgotten, or a later attempt of the Run
 * is known. Drop the start, because the attempt's outcome is decided elsewhere.
 */
export class AttemptEndedError extends Error {
  override readonly name = "AttemptEndedError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(
      `attempt ${id.attempt} of Run ${id.runUid} has already ended on this executor and cannot be restarted`,
      options,
    );
    this.id = id;
  }
}

/** A field of the request is malformed, and the message names it. Fix the caller, because retrying does not help. */
export class InvalidExecuteRequestError extends Error {
  override readonly name = "InvalidExecuteRequestError";
}

/**
 * The executor does not know this execution. It was never started there, it was forgotten, or the executor has
 * restarted. Check the executor's health. If the boot id has changed, the attempt is lost.
 */
export class ExecutionNotFoundError extends Error {
  override readonly name = "ExecutionNotFoundError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(`attempt ${id.attempt} of Run ${id.runUid} is not known to the executor`, options);
    this.id = id;
  }
}

/** The executor does not know the signal. */
export class SignalUnsupportedError extends Error {
  override readonly name = "SignalUnsupportedError";

  constructor(signal: string, options?: ErrorOptions) {
    super(`the server of this Runtime cannot send ${signal}; cancel the command, or run kill in the session`, options);
  }
}

/** A running execution cannot be forgotten. Cancel it, or wait for its `exited` event. */
export class StillRunningError extends Error {
  override readonly name = "StillRunningError";
  readonly id: ExecutionId;

  constructor(id: ExecutionId, options?: ErrorOptions) {
    super(`attempt ${id.attempt} of Run ${id.runUid} is still running; cancel it first`, options);
    this.id = id;
  }
}

/**
 * The executor gave no usable response, because the connection failed, a deadline passed or the stream broke. The call
 * may have taken effect. Check the executor's health and retry, because all calls are idempotent.
 */
export class ExecutorUnavailableError extends Error {
  override readonly name = "ExecutorUnavailableError";
}

export interface HealthOptions {
  /** Omits the `backgroundOwners` that have no running process now. This costs a scan of all processes. */
  readonly liveOwnersOnly?: boolean;
  /** Reports that unused workspaces are being deleted, so a Run that fills the disk should wait instead of failing. */
  readonly freeingSpace?: boolean;
}

export interface StorageUsage {
  readonly usedBytes: number;
  readonly capacityBytes: number;
  /** Whether the files of workspaces count against this storage. */
  readonly holdsWorkspaces: boolean;
  /** `usedBytes` can include the files that were deleted within this time. */
  readonly ageMs: number;
}
