import type { ApiStatus } from "#api/meta.ts";
import {
  type ClientMessage,
  decodeMessage,
  encodeMessage,
  type ServerMessage,
  sessionCloseCodes,
} from "#api/sessions/api.ts";
import { failure, type MessageSocket } from "#kube/transport.ts";
import { killGraceMs } from "#runtime/agent/deps.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import { type Logger, sleep } from "#system/ports.ts";
import { JsonDepthError } from "#util/json.ts";
import { checkMessage } from "./check-message.ts";
import type { Operation } from "./operation.ts";
import { Operations, type OperationsDeps } from "./operations.ts";

export interface SessionDeps extends OperationsDeps {
  readonly logger: Logger;
  /** Hides the values of Secrets in error messages. */
  readonly mask: TextMask;
  /** Whether the session has had no client yet, so that the executor has no commands to resume. */
  readonly isNew?: boolean;
}

/**
 * A command whose output a stalled client does not read is never reported as finished, so a pause waits only this long.
 */
const stopTimeoutMs = killGraceMs + 3000;
const stopCheckMs = 10;
/** How long a session that must move now lets its operations finish. Short calls therefore never fail. */
const finishTimeoutMs = 3000;
/** How long the clients have to receive the last results. */
const deliveryTimeoutMs = 1000;
const movingMessage = "the session is moving to another Pod";
const pausing = {
  reason: "Finalizing",
  message: "the session is being paused and is not accepting new operations",
} as const;

/**
 * A session. The executor runs its commands, and the agent handles its files. The executor buffers a command's output
 * until the client has received it, and remembers which IDs it has started. A restarted agent therefore resumes where
 * it stopped, and no command runs twice.
 */
export class Session implements Service {
  readonly #deps: SessionDeps;
  readonly #operations: Operations;
  readonly #clients = new Set<MessageSocket>();
  readonly #shutdown = new AbortController();
  #held = 0;
  #isSuspended = false;
  #isMoving = false;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
    this.#operations = new Operations(deps, this.#shutdown.signal);
  }

  /**
   * Background commands may never end, so they do not delay a drain, and they prevent idling only while a client is
   * connected.
   */
  get busy(): number {
    const countsBackground = !this.#operations.isDraining && this.connected > 0;
    const operations = this.#operations.unfinished.filter(({ background }) => countsBackground || !background);
    return operations.length + (this.#operations.isDraining ? 0 : this.#held);
  }

  get owesResults(): boolean {
    return this.#operations.all.some(
      ({ state, background, hasReaders }) => state === "Done" && (!background || hasReaders),
    );
  }

  /**
   * The IDs of the commands that a client may send again. After a pause, a program may start its servers again under
   * their old IDs, so only a move includes the background commands.
   */
  get unacknowledgedCommands(): string[] {
    return this.#operations.unacknowledgedIds.filter((id) => this.#isMoving || !this.#operations.get(id)?.background);
  }

  get connected(): number {
    return this.#clients.size;
  }

  /** Aborted when the session ends. */
  get closed(): AbortSignal {
    return this.#shutdown.signal;
  }

  /** Counts a connection to a port as a client and as activity until the returned function is called. */
  hold(socket: MessageSocket): () => void {
    this.#clients.add(socket);
    this.#held++;
    this.#deps.changed();
    return () => {
      this.#clients.delete(socket);
      this.#held--;
      this.#deps.changed();
    };
  }

  /** Rejects new operations, and stops the unfinished operations so that they no longer change files. */
  async suspend(): Promise<void> {
    this.#isSuspended = true;
    // The newest operation comes first, so that no queued command starts in a slot that becomes free.
    for (const operation of this.#operations.unfinished.reverse()) operation.send({ type: "STOP", cause: "cancelled" });
    await this.#waitWhile(() => this.#operations.unfinished.length > 0, stopTimeoutMs);
    await this.#operations.interpreters.flush();
  }

  /** Like {@link suspend}, but new operations get no response. Their clients send them again when they reconnect. */
  async suspendForMove(): Promise<void> {
    this.#isMoving = true;
    await this.#waitWhile(() => this.busy > 0, finishTimeoutMs);
    await this.suspend();
    await this.#waitWhile(() => this.owesResults, deliveryTimeoutMs);
  }

  unsuspend(): void {
    if (this.#isMoving) this.#disconnect(sessionCloseCodes.goingAway, "the session stays on its Pod");

    this.#isSuspended = this.#isMoving = false;
  }

  async #waitWhile(holds: () => boolean, timeoutMs: number): Promise<void> {
    const { clock } = this.#deps;
    const end = clock.monotonic() + timeoutMs;
    while (holds() && clock.monotonic() < end && !this.closed.aborted) await sleep(clock, stopCheckMs, this.closed);
  }

  #disconnect(code: number, reason: string): void {
    for (const client of this.#clients) client.close(code, reason);
  }

  async open(): Promise<void> {
    await this.#operations.loadPreviousCommands();
    if (!this.#deps.isNew) await this.#operations.resume();
  }

  stopAccepting(): void {
    this.#operations.drain();
  }

  close(reason: string): void {
    this.#operations.drain();
    this.#shutdown.abort(new Error(reason));
    // If the session has ended instead of moving, its clients learn that from the Run.
    if (this.#isMoving) this.#disconnect(sessionCloseCodes.goingAway, movingMessage);
    else this.#disconnect(sessionCloseCodes.ended, reason);
  }

  rejection(): ApiStatus | undefined {
    if (!this.#shutdown.signal.aborted) return undefined;
    return failure(409, "Conflict", "the session has ended");
  }

  async connect(socket: MessageSocket): Promise<void> {
    this.#clients.add(socket);
    this.#deps.changed();
    const left = new AbortController();
    const attached = new Map<string, AbortController>();
    try {
      for await (const bytes of socket.messages()) {
        const { message, data } = decodeMessage<ClientMessage>(bytes);
        const problem = checkMessage(message);
        if (problem !== undefined) {
          socket.close(sessionCloseCodes.malformed, problem);
          return;
        }

        await this.#onMessage(message, data, socket, attached, left.signal);
      }
    } catch (error) {
      if (error instanceof JsonDepthError) socket.close(sessionCloseCodes.malformed, error.message);
      else if (error instanceof SyntaxError)
        socket.close(sessionCloseCodes.malformed, "a message does not begin with JSON");
      else {
        this.#deps.logger.debug("a session client disconnected", { error });
        // Nothing reads the connection any more, so a client that is still there would wait forever.
        socket.close(sessionCloseCodes.goingAway, "the agent could not serve the connection");
      }
    } finally {
      left.abort();
      for (const attachment of attached.values()) attachment.abort();
      this.#clients.delete(socket);
      this.#deps.changed();
    }
  }

  async #onMessage(
    message: ClientMessage,
    data: Buffer,
    socket: MessageSocket,
    attached: Map<string, AbortController>,
    left: AbortSignal,
  ): Promise<void> {
    const reply = (response: ServerMessage, bytes?: Uint8Array) =>
      socket.send(encodeMessage(maskMessage(response, this.#deps.mask), bytes));
    if (message.type === "list") {
      const operations = this.#operations.all.map(({ id, state, terminal, background, text }) => ({
        id,
        state,
        terminal,
        ...(background && { background }),
        text,
      }));
      return reply({ type: "operations", operations });
    }

    const { id } = message;
    const known = this.#operations.get(id);
    switch (message.type) {
      case "send":
      case "attach": {
        if (known === undefined && this.#isMoving) return;
        if (known === undefined && this.#isSuspended) return reply({ type: "failed", id, seq: 0, ...pausing });

        const operation =
          message.type === "send" ? this.#operations.begin(id, message.operation, message.after) : known;
        if (operation === undefined || "reason" in operation) {
          const why = operation ?? { reason: "NotFound" as const, message: `operation ${id} not found` };
          return reply({ type: "failed", id, seq: 0, ...why });
        }

        await reply({
          type: "accepted",
          id,
          ...(message.type === "attach" && operation.background && { background: true }),
        });
        attached.get(id)?.abort();
        const reading = new AbortController();
        attached.set(id, reading);
        const { after = 0 } = message;
        if (after > 0) operation.acknowledge(after);

        void this.#deliver(operation, after, reply, AbortSignal.any([reading.signal, left]))
          .catch(() => {}) // the client has disconnected
          .then(() => attached.get(id) === reading && attached.delete(id));
        return;
      }
      case "acknowledge":
        known?.acknowledge(message.seq);
        return;
      case "cancel":
        known?.send({ type: "STOP", cause: "cancelled" });
        return;
      case "input":
      case "resize":
        // Not awaited: a program that reads nothing must not block other operations. The client waits for `taken`.
        if (known !== undefined) void this.#input(known, message, data, reply).catch(() => {});
        return;
      default:
        message satisfies never;
    }
  }

  async #deliver(
    operation: Operation,
    after: number,
    reply: (message: ServerMessage, data?: Uint8Array) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { id } = operation;
    for await (const event of operation.after(after, signal)) {
      if (event.type === "output") {
        const { data, ...head } = event;
        await reply({ id, ...head }, data);
      } else if (event.type === "failed" && event.reason === "Cancelled" && this.#isMoving) {
        await reply({ id, ...event, message: `${event.message}, because ${movingMessage}; its files are kept` });
      } else await reply({ id, ...event });
    }
  }

  async #input(
    operation: Operation,
    message: Extract<ClientMessage, { type: "input" | "resize" }>,
    data: Buffer,
    reply: (message: ServerMessage) => Promise<void>,
  ): Promise<void> {
    const { id } = operation;
    const upload = this.#operations.files.upload(id);
    if (upload !== undefined) {
      if (message.type !== "input") return;

      await reply({ type: "taken", id, offset: await upload.take(message.offset, data, message.end ?? false) });
      return;
    }

    if (!operation.isCommand) return; // the file operation has ended, or takes no input

    const input =
      message.type === "input"
        ? { data, offset: message.offset, end: message.end ?? false }
        : { data, offset: 0, terminal: { columns: message.columns, rows: message.rows } };
    const offset = await this.#operations.commands.input(operation, input);
    if (message.type === "input") await reply({ type: "taken", id, offset });
  }
}

/**
 * Masks the text that the platform writes. Output, file contents and file names are the client's data, and stay
 * unchanged.
 */
function maskMessage(message: ServerMessage, mask: TextMask): ServerMessage {
  if (message.type === "failed") return { ...message, message: mask(message.message) };
  if (message.type !== "completed" || message.result.message === undefined) return message;
  return { ...message, result: { ...message.result, message: mask(message.result.message) } };
}
