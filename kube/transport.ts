import type { ApiStatus } from "#api/meta.ts";

/** How the body of a patch is interpreted (RFC 7386, RFC 6902, Kubernetes strategic merge). */
export type PatchType =
  | "application/merge-patch+json"
  | "application/json-patch+json"
  | "application/strategic-merge-patch+json";

export interface ApiRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  /** The API path without a query, e.g. `/apis/kruntimes.io/v1alpha1/namespaces/default/runs/a/status`. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  readonly body?: unknown;
  /** Defaults to `application/json`. Use a {@link PatchType} for PATCH. */
  readonly contentType?: string;
  /** The Accept header. Defaults to `application/json`. */
  readonly accept?: string;
  readonly signal?: AbortSignal;
  /**
   * The timeout of the whole call, in milliseconds. Defaults to 30,000. It does not apply to a stream once it is open.
   */
  readonly timeoutMs?: number;
  /**
   * For a stream: how long to buffer high-volume data, in milliseconds. Small amounts are never delayed. Default: no
   * buffering.
   */
  readonly gatherMs?: number;
  /**
   * For a stream over HTTP: how long the reader waits for the next byte before it gets a {@link SilentStreamError}, in
   * milliseconds. Default: no limit.
   */
  readonly silenceMs?: number | undefined;
  /** Whether to discard the warnings in the response. */
  readonly ignoreWarnings?: boolean;
  /** Called with the size of the response body in bytes. In-process transports do not call it. */
  readonly onBytes?: (bytes: number) => void;
  /** Parses the JSON of a successful response, instead of `JSON.parse`. It does not apply to streams. */
  readonly parse?: (body: Buffer) => unknown;
}

/**
 * A connection to an API server, either over HTTP (`http-transport.ts`) or to the embedded server in the same process
 * (`in-process-transport.ts`). Both throw {@link StatusError} for a failed request and {@link TransportError} for a
 * lost connection.
 */
export interface Transport {
  /** Sends one request and returns the parsed body of its 2xx response. */
  request<T = unknown>(request: ApiRequest): Promise<T>;
  /**
   * Opens a streaming response (watch, follow) and yields its parsed JSON lines. Resolves when the headers arrive. The
   * iterator ends when the server closes the stream, and throws {@link TransportError} if the connection breaks.
   * Calling `return()` on the iterator or aborting the signal closes the connection.
   */
  stream<T = unknown>(request: ApiRequest): Promise<AsyncIterable<T>>;
  /** Streams the raw bytes of a response that is not JSON, such as a container log. Not available in process. */
  streamBytes?(request: ApiRequest): Promise<AsyncIterable<Buffer>>;
  /** Opens a WebSocket through the API server for a session. Not available in process. */
  openSocket?(request: SocketRequest): Promise<MessageSocket>;
  /** Sends bytes once, and returns the response whatever its status. Not available in process. */
  exchange?(request: RawRequest): Promise<RawResponse>;
  close(): Promise<void>;
}

export interface RawRequest extends Pick<ApiRequest, "method" | "path" | "silenceMs"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal | undefined;
  /** Renews the credentials first, because the server has rejected them. */
  readonly renew?: boolean;
}

export interface RawResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The body, which can be read only once. */
  readonly body: AsyncIterable<Uint8Array> & { text(): Promise<string> };
}

export interface SocketRequest extends Pick<ApiRequest, "path" | "query" | "signal" | "timeoutMs"> {
  /** The subprotocols, in order of preference. */
  readonly protocols: readonly string[];
}

/** An open WebSocket. */
export interface MessageSocket {
  /** The subprotocol that the server chose. */
  readonly protocol: string;
  /** Sends one binary message. Resolves when the socket can accept more data. */
  send(data: Uint8Array): Promise<void>;
  /**
   * The incoming messages, readable once. Ends when the server closes, and throws {@link TransportError} if the
   * connection breaks.
   */
  messages(): AsyncIterable<Buffer>;
  /** Sends a ping, and resolves when a pong or a ping arrives. It stays pending if the connection is dead or closed. */
  ping?(): Promise<void>;
  /** @param code an RFC 6455 close code. Defaults to a normal closure. */
  close(code?: number, reason?: string): void;
}

/**
 * The API server or the gateway rejected a request.
 *
 * What to do: check `code` and `reason`, or use a helper such as {@link isNotFound}. Do not parse the message.
 */
export class StatusError extends Error {
  override readonly name = "StatusError";
  /** The Kubernetes Status object from the response. */
  readonly status: ApiStatus;
  /** The value of the Retry-After header in milliseconds, if the response had one. */
  readonly retryAfterMs: number | undefined;

  constructor(status: ApiStatus, retryAfterMs?: number, options?: ErrorOptions) {
    super(status.message ?? `${status.code} ${status.reason ?? "Unknown"}`, options);
    this.status = status;
    this.retryAfterMs = retryAfterMs;
  }

  /** The HTTP status code. */
  get code(): number {
    return this.status.code;
  }

  /** How many seconds to wait before you retry, if the server specified that. */
  get retryAfterSeconds(): number | undefined {
    return this.retryAfterMs === undefined ? undefined : this.retryAfterMs / 1000;
  }

  /** A machine-readable reason, such as `NotFound`. */
  get reason(): string {
    return this.status.reason ?? "Unknown";
  }
}

/**
 * No valid response was received: the connection was refused, reset or timed out, or the body was not JSON. The request
 * may or may not have taken effect.
 *
 * What to do: read the object again before you retry.
 */
export class TransportError extends Error {
  override readonly name = "TransportError";
}

/** An open stream delivered nothing for so long that its connection counts as dead. Open the stream again. */
export class SilentStreamError extends TransportError {
  constructor(what: string, ms: number) {
    super(`${what} was silent for ${ms} ms`);
  }
}

/** The peer closed a WebSocket abnormally. */
export class SocketClosedError extends TransportError {
  /** The RFC 6455 close code. Codes of 4000 and above are defined by the application. */
  readonly code: number;
  readonly reason: string;

  constructor(what: string, code: number, reason: string) {
    super(`${what}: closed with ${code} ${reason}`.trim());
    this.code = code;
    this.reason = reason;
  }
}

const hasCode = (error: unknown, code: number): error is StatusError =>
  error instanceof StatusError && error.code === code;

/** Whether an error is a StatusError with code 404. */
export const isNotFound = (error: unknown): error is StatusError => hasCode(error, 404);
/**
 * Whether an error reports that the object changed after it was read, or that a `uid` or `resourceVersion` precondition
 * failed.
 */
export const isConflict = (error: unknown): error is StatusError =>
  hasCode(error, 409) && (error as StatusError).reason === "Conflict";
/** Whether an error reports that an object with the same name already exists. */
export const isAlreadyExists = (error: unknown): error is StatusError =>
  hasCode(error, 409) && (error as StatusError).reason === "AlreadyExists";
/** Whether an error is a StatusError with code 403. */
export const isForbidden = (error: unknown): error is StatusError => hasCode(error, 403);
/** Whether a ResourceQuota is exhausted. Only the message distinguishes this error from other 403 errors. */
export const isOverQuota = (error: unknown): boolean => isForbidden(error) && error.message.includes("exceeded quota");
/** Whether an error reports that a watch cannot resume from its version, so that you must list again. */
export const isGone = (error: unknown): error is StatusError => hasCode(error, 410);

/** Reports whether the same request could succeed later, possibly on another Pod. */
export function isTransient(error: unknown): boolean {
  if (error instanceof TransportError) return true;
  return error instanceof StatusError && (error.code === 429 || error.code >= 500);
}

/** Builds a failure Status in the same shape as the API server's. */
export function failure(code: number, reason: string, message: string, details?: ApiStatus["details"]): ApiStatus {
  return {
    apiVersion: "v1",
    kind: "Status",
    metadata: {},
    status: "Failure",
    message,
    reason,
    code,
    ...(details === undefined ? {} : { details }),
  };
}

export interface TlsMaterial {
  /** The CA certificates to trust, in PEM format. Default: the CAs that Node.js trusts. */
  readonly ca?: string | undefined;
  /** The client certificate and its key, in PEM format. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Name to verify instead of the host of the URL. */
  readonly servername?: string | undefined;
  /** False accepts any server certificate. */
  readonly rejectUnauthorized?: boolean | undefined;
}

/** Returns the error for a request that the server cannot understand. */
export const badRequest = (message: string): StatusError => new StatusError(failure(400, "BadRequest", message));
