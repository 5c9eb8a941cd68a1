/** A call of a function and what comes of it. */

/** What the handler is called with. */
export interface FunctionCall {
  /** Names the call in logs; chosen by the caller or made for it. */
  readonly id: string;
  readonly body: Uint8Array;
  /** Decides how the handler gets the body: JSON as a value, `text/*` as text, everything else as bytes. */
  readonly contentType?: string;
  /** Of the HTTP request, for handlers that want to know. */
  readonly request?: {
    readonly method: string;
    readonly path: string;
    readonly query: string;
    /** One string for each name; repeated headers are combined. */
    readonly headers: Readonly<Record<string, string>>;
    /** Every value of each header, in the order in which they were sent. */
    readonly multiValueHeaders: Readonly<Record<string, readonly string[]>>;
  };
}

/** An answer: whole in `body`, or piece by piece in `chunks`. */
export interface FunctionAnswer {
  readonly contentType: string;
  /** HTTP status and headers, where the handler sets them. */
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly body?: Buffer;
  /** Can be read only once. If the reader stops, the handler is cancelled. */
  readonly chunks?: AsyncGenerator<Buffer>;
  /** The chunks are arbitrary pieces of one body. Otherwise each chunk of `application/json` is one item. */
  readonly isRaw?: true;
}

/** Why a call has no answer. */
export type CallFailure =
  /** The body does not match its content type. */
  | "InvalidInput"
  /** The handler threw, or gave something that cannot be sent. */
  | "HandlerFailed"
  /** Every worker is busy, and as many calls wait as may. */
  | "TooManyCalls"
  /** There was no answer in time; the worker was ended. */
  | "CallTimeout"
  /** The worker exited during the call, so the call may or may not have taken effect. */
  | "WorkerLost"
  /** The function takes no new calls. */
  | "Finalizing"
  | "AnswerTooLarge";

export class CallFailedError extends Error {
  override readonly name = "CallFailedError";
  readonly reason: CallFailure;
  /** Where in the handler it happened. */
  readonly trace: string | undefined;

  constructor(reason: CallFailure, message: string, trace?: string) {
    super(message);
    this.reason = reason;
    this.trace = trace;
  }
}
