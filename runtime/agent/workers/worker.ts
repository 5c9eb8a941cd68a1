import type { CallFailedError, CallFailure, FunctionCall, FunctionResponse } from "./call.ts";

/** A process that has the handler loaded. */
export interface Worker {
  /**
   * Waits until the handler is loaded.
   * @throws CallFailedError HandlerFailed with the error of the user's module
   */
  ready(): Promise<void>;
  /**
   * Calls the handler. Only a web application accepts concurrent calls.
   * @returns the response, and a promise that resolves after the last chunk, when the worker can accept the next call
   * @throws CallFailedError
   */
  call(call: FunctionCall): Promise<{ readonly response: FunctionResponse; readonly free: Promise<void> }>;
  /** Set once the worker is ready, if its handler is a web application. */
  readonly app?:
    | {
        /** Fails one call, and resolves when the application has given it up. */
        cancel(call: FunctionCall, failure: CallFailedError): Promise<void>;
      }
    | undefined;
  /** The number of calls started. */
  readonly calls: number;
  /** The peak resident memory that the process reports, or 0 if it reports none. */
  readonly memoryBytes: number;
  readonly isDisconnected: boolean;
  /** Resolves with the reason when the process has exited. */
  readonly disconnected: Promise<string>;
  /** Disconnects the worker. A call in progress fails with `failure`, which defaults to WorkerLost. */
  close(reason: string, failure?: CallFailure): void;
}

/** The connection to the process, which is a socket or its standard input. */
export interface WorkerConnection {
  write(bytes: Uint8Array): unknown;
  destroy(): void;
}
