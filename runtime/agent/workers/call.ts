/** Types for a function call and its result. */

/** What the handler is called with. */
export interface FunctionCall {
  /** Identifies the call in logs. It is either chosen by the caller or generated. */
  readonly id: string;
  readonly body: Uint8Array;
  /** Decides how the handler gets the body: JSON as a value, `text/*` as text, everything else as bytes. */
  readonly contentType?: string;
  /** Details of the HTTP request, for handlers that need them. */
  readonly request?: {
    readonly method: string;
    readonly path: string;
    readonly query: string;
    /** One string for each name; repeated headers are combined. */
    readonly headers: Readonly<Record<string, string>>;
    /** Every value of each header, in the order in which they were sent. */
    readonly multiValueHeaders: Readonly<Record<string, readonly string[]>>;
  };
  /** What only a web application needs. These are functions, so that other calls do not pay for them. */
  readonly caller?: {
    /** All headers as the router sent them. */
    headers(): Readonly<Record<string, readonly string[] | undefined>>;
    onDisconnect(listener: () => void): void;
  };
}

/** A response, either complete in `body` or streamed in `chunks`. */
export interface FunctionResponse {
  readonly contentType: string;
  /** HTTP status and headers, where the handler sets them. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly body?: Buffer;
  /** Can be read only once. If the reader stops, the handler is cancelled. */
  readonly chunks?: AsyncGenerator<Buffer>;
  /** The chunks are arbitrary pieces of one body. Otherwise each chunk of `application/json` is one item. */
  readonly isRaw?: true;
  /** The response has no body, and `headers` has its Content-Type and Content-Length, if any. */
  readonly isHeadOnly?: true;
}

/** The reasons why a call can fail. */
export type CallFailure =
  /** The body does not match its content type. */
  | "InvalidInput"
  /** The handler threw, or returned a value that cannot be sent. */
  | "HandlerFailed"
  /** Every worker is busy, and the queue is full. */
  | "TooManyCalls"
  /** The call timed out, and the worker was stopped. */
  | "CallTimeout"
  /** The worker exited during the call, so the call may or may not have taken effect. */
  | "WorkerLost"
  /** The function accepts no new calls. */
  | "Finalizing"
  | "AnswerTooLarge";

export class CallFailedError extends Error {
  override readonly name = "CallFailedError";
  readonly reason: CallFailure;
  /** The handler's stack trace. */
  readonly trace: string | undefined;

  constructor(reason: CallFailure, message: string, trace?: string) {
    super(message);
    this.reason = reason;
    this.trace = trace;
  }
}
