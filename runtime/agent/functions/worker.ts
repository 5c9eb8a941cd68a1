import type { CallFailure, FunctionAnswer, FunctionCall } from "./call.ts";

/** A process that has the handler loaded. */
export interface Worker {
  /**
   * Waits until the handler is loaded.
   * @throws CallFailedError HandlerFailed with the error of the user's module
   */
  ready(): Promise<void>;
  /**
   * Calls the handler; one call at a time.
   * @returns its answer, and a promise that resolves when the worker can take the next call: after the last chunk
   * @throws CallFailedError
   */
  call(call: FunctionCall): Promise<{ readonly answer: FunctionAnswer; readonly free: Promise<void> }>;
  /** Calls that were begun. */
  readonly calls: number;
  /** The most memory that the process has had resident, by its own account; 0 where it gives none. */
  readonly memoryBytes: number;
  readonly isGone: boolean;
  /** Resolves when the process has left, with the reason. */
  readonly gone: Promise<string>;
  /** Sends it away; a call under way fails with `failure`, by default WorkerLost. */
  close(reason: string, failure?: CallFailure): void;
}

/** The way to the process: a socket, or its standard input. */
export interface WorkerConnection {
  write(bytes: Uint8Array): unknown;
  destroy(): void;
}
