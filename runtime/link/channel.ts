/**
 * Both ends of the `runtime.proto` calls, independent of the transport, which is gRPC or frames on a socket
 * (`direct-channel.ts`).
 */
import type { Messages } from "#runtime/proto/gen/messages.gen.ts";
import type { services } from "#runtime/proto/gen/schema.gen.ts";
import type { Name, TypedMethod } from "#runtime/proto/grpc.ts";

/** Why a call failed, in the terms of gRPC. */
export interface Failure {
  readonly code: number;
  readonly details: string;
}

export type CallError = Error & Failure;

export const callError = (failure: Failure): CallError => Object.assign(new Error(failure.details), failure);

/**
 * The client side of a connection. It connects and reconnects automatically, and calls fail immediately while it is
 * disconnected. All errors are {@link CallError}s.
 */
export interface Channel {
  call<Request extends Name, Response extends Name>(
    method: TypedMethod<Request, Response>,
    request: Messages[Request],
    deadlineMs: number,
    signal?: AbortSignal,
  ): Promise<Messages[Response]>;
  /** Leaving the loop cancels the call. */
  stream<Request extends Name, Response extends Name>(
    method: TypedMethod<Request, Response>,
    request: Messages[Request],
    signal?: AbortSignal,
  ): AsyncIterable<Messages[Response]>;
  /** Ends the connection and all calls. */
  close(): void;
}

type Methods = Omit<typeof services.Runtime, "Watch">;

/** The server side. */
export interface Service {
  readonly calls: {
    readonly [Method in keyof Methods]: (
      request: Messages[Methods[Method]["request"]],
    ) => Messages[Methods[Method]["response"]] | Promise<Messages[Methods[Method]["response"]]>;
  };
  watch(request: Messages["WatchRequest"], watcher: Watcher): Promise<void>;
  /** Converts an error to the failure that the caller receives. */
  failureOf(error: unknown): Failure;
}

export interface Watcher {
  /** Returns false under backpressure. `drained` signals when more can be written. */
  write(message: Messages["WatchResponse"]): boolean;
  drained(): Promise<void>;
  /** Aborted when the caller disconnects. */
  readonly cancelled: AbortSignal;
}

/** The handler of any method, without the types that link it to its method. */
export type AnyHandler = (request: Messages[Name]) => Messages[Name] | Promise<Messages[Name]>;

export interface Listening {
  /** Stops accepting connections, and resolves when the calls in progress have finished. */
  close(): Promise<void>;
  /** Breaks them. */
  abort(): void;
}

/** Returns the path on which the built-in executor accepts framed calls, given the path of its gRPC socket. */
export const directPath = (socketPath: string): string => `${socketPath}.d`;
