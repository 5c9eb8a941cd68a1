import {
  type ClientMessage,
  decodeMessage,
  encodeMessage,
  maxSessionMessageBytes,
  type OperationInfo,
  type ServerMessage,
  type SessionOperation,
  sessionCloseCodes,
} from "#api/sessions/api.ts";
import { type MessageSocket, SocketClosedError, StatusError, TransportError } from "#kube/transport.ts";
import { type Clock, type Random, sleep } from "#system/ports.ts";
import { backoff } from "#util/backoff.ts";
import { OperationFailedError, SessionEndedError } from "./errors.ts";
import { startHeartbeat } from "./heartbeat.ts";
import { RemoteOperation } from "./remote-operation.ts";

/** The initial and maximum delay between connection attempts, in milliseconds. The delay doubles each time. */
const initialBackoffMs = 20;
const maxBackoffMs = 2000;
/** The client gives up if the cluster is unreachable for this long. */
const reconnectTimeoutMs = 120_000;

export interface ConnectionDeps {
  readonly clock: Clock;
  readonly random: Random;
  open(signal: AbortSignal): Promise<MessageSocket>;
  /** Returns why the Run no longer accepts connections, or undefined if it still does. */
  getEndReason(): Promise<string | undefined>;
}

/**
 * The connection to a session, with one WebSocket for all operations. If it breaks, a new WebSocket is opened and each
 * operation resumes after its last event, so that no event is lost or duplicated.
 */
export class SessionConnection {
  readonly #deps: ConnectionDeps;
  readonly #abortController = new AbortController();
  readonly #operations = new Map<string, RemoteOperation>();
  readonly #connected = Promise.withResolvers<void>();
  readonly #lists: PromiseWithResolvers<readonly OperationInfo[]>[] = [];
  #socket: MessageSocket | undefined;
  #endError: unknown;

  constructor(deps: ConnectionDeps) {
    this.#deps = deps;
    this.#connected.promise.catch(() => {});
    void this.#maintainConnection();
  }

  /**
   * Resolves on the first connection.
   * @throws the reason if the client cannot connect
   */
  get connected(): Promise<void> {
    return this.#connected.promise;
  }

  /** Aborted when the session has ended or this client has disconnected, with the error as its reason. */
  get disconnected(): AbortSignal {
    return this.#abortController.signal;
  }

  /** Whether the WebSocket is open. It is false while the client reconnects. */
  get isConnected(): boolean {
    return this.#socket !== undefined && this.#endError === undefined;
  }

  /** Like {@link connected}, but gives up for good when the signal is aborted first. */
  async whenConnected(signal: AbortSignal | undefined): Promise<void> {
    const abort = () => this.#end(signal?.reason);
    if (signal?.aborted) abort();

    signal?.addEventListener("abort", abort, { once: true });
    await this.connected.finally(() => signal?.removeEventListener("abort", abort));
  }

  /** Starts an operation. Without content, it attaches to an existing operation. */
  begin(id: string, content: SessionOperation | undefined): RemoteOperation {
    const known = this.#operations.get(id);
    if (known !== undefined && content === undefined) return known;

    const operation = new RemoteOperation(
      id,
      content,
      (message, data) => this.#send(message, data),
      () => {
        if (this.#operations.get(id) === operation) this.#operations.delete(id);
      },
    );
    const rejection = this.#endError ?? checkId(id) ?? (content && checkSize(id, content));
    if (rejection !== undefined) {
      operation.fail(rejection);
      return operation;
    }

    this.#operations.set(id, operation);
    if (this.#socket !== undefined) operation.begin();
    return operation;
  }

  cancel(id: string): void {
    this.#operations.get(id)?.noteCancel();
    this.#send({ type: "cancel", id });
  }

  resize(id: string, size: { readonly columns: number; readonly rows: number }): void {
    this.#send({ type: "resize", id, ...size });
  }

  /** Lists the session's current operations. */
  async list(): Promise<readonly OperationInfo[]> {
    await this.connected;
    if (this.#endError !== undefined) throw this.#endError;

    const response = Promise.withResolvers<readonly OperationInfo[]>();
    this.#lists.push(response);
    this.#send({ type: "list" });
    return response.promise;
  }

  /** This client's unfinished operations. */
  get running(): readonly RemoteOperation[] {
    return [...this.#operations.values()];
  }

  /** Disconnects. Running operations continue in the session. */
  close(): void {
    this.#end(new SessionEndedError("this client has closed its connection to the session"));
    this.#socket?.close();
  }

  #send(message: ClientMessage, data?: Uint8Array): void {
    this.#socket?.send(encodeMessage(message, data)).catch(() => {}); // the read loop detects the failure
  }

  async #maintainConnection(): Promise<void> {
    const { clock, random } = this.#deps;
    const { signal } = this.#abortController;
    let failures = 0;
    let lastConnectedAt = clock.monotonic();
    while (!signal.aborted) {
      try {
        const dead = new AbortController();
        const socket = await this.#deps.open(AbortSignal.any([signal, dead.signal]));
        failures = 0;
        using heartbeat = startHeartbeat(socket, clock, () => dead.abort());
        await this.#serve(socket, heartbeat.noteResponse);
        lastConnectedAt = clock.monotonic();
      } catch (error) {
        if (this.#socket !== undefined) lastConnectedAt = clock.monotonic();

        this.#drop();
        const reason = signal.aborted
          ? undefined
          : await this.#permanentError(error, clock.monotonic() - lastConnectedAt);
        if (reason !== undefined) this.#end(reason);
        // The cluster has responded, and a move can take longer than the time limit.
        else if (error instanceof StatusError && error.code === 409) lastConnectedAt = clock.monotonic();
      }

      if (!signal.aborted) await sleep(clock, backoff(++failures, initialBackoffMs, maxBackoffMs, random), signal);
    }
  }

  async #serve(socket: MessageSocket, onMessage: () => void): Promise<void> {
    this.#socket = socket;
    this.#connected.resolve();
    for (const operation of this.#operations.values()) operation.begin();
    if (this.#lists.length > 0) this.#send({ type: "list" });

    for await (const bytes of socket.messages()) {
      onMessage();
      const { message, data } = decodeMessage<ServerMessage>(bytes);
      if (message.type === "operations") {
        for (const { resolve } of this.#lists.splice(0)) resolve(message.operations);
      } else this.#operations.get(message.id)?.take(message, data);
    }

    this.#drop();
  }

  #drop(): void {
    this.#socket = undefined;
    for (const { input } of this.#operations.values()) input.interrupt();
  }

  /** Returns the error that permanently ends the connection, or undefined if reconnecting may help. */
  async #permanentError(error: unknown, disconnectedMs: number): Promise<unknown> {
    if (error instanceof SocketClosedError && error.code === sessionCloseCodes.ended) {
      return new SessionEndedError(error.reason);
    }

    // A new connection would send the same message again.
    const rejections: readonly number[] = [sessionCloseCodes.malformed, sessionCloseCodes.tooLarge];
    if (error instanceof SocketClosedError && rejections.includes(error.code)) return error;
    if (error instanceof StatusError) {
      if (error.code === 409) {
        // While the Pod's agent restarts or the session moves, the session is unreachable but has not ended.
        const reason = await this.#deps.getEndReason().catch(() => undefined);
        return reason === undefined ? undefined : new SessionEndedError(reason);
      }

      if (error.code !== 429 && error.code < 500) return error;
    } else if (!(error instanceof TransportError)) return error;
    return disconnectedMs > reconnectTimeoutMs ? error : undefined;
  }

  #end(reason: unknown): void {
    if (this.#endError !== undefined) return;

    this.#endError = reason;
    this.#abortController.abort(reason);
    for (const { reject } of [this.#connected, ...this.#lists.splice(0)]) reject(reason);
    for (const operation of this.#operations.values()) operation.fail(reason);
  }
}

/** The server responds to a malformed ID by closing the connection, which would fail every other operation too. */
function checkId(id: string): OperationFailedError | undefined {
  if (/^[\w.-]{1,128}$/.test(id)) return undefined;

  const message = `the ID ${JSON.stringify(id)} is not valid; use 1 to 128 letters, digits, '-', '_' or '.'`;
  return new OperationFailedError("Invalid", message);
}

/**
 * The server responds to a message that is too large by closing the connection, which would fail every other operation
 * too.
 */
function checkSize(id: string, operation: SessionOperation): OperationFailedError | undefined {
  const size = encodeMessage({ type: "send", id, operation }).byteLength;
  if (size <= maxSessionMessageBytes) return undefined;
  return new OperationFailedError(
    "Invalid",
    `the operation has ${size} bytes, and the limit is ${maxSessionMessageBytes}; write large data to a file, or pass it as input`,
  );
}
