import { hash } from "node:crypto";
import type { ApiStatus } from "#api/meta.ts";
import {
  type ClientMessage,
  decodeMessage,
  encodeMessage,
  type ServerMessage,
  type SessionFailure,
  type SessionOperation,
  sessionCloseCodes,
} from "#api/session-api.ts";
import type { Files } from "#files/port.ts";
import type { Logger } from "#kube/ports.ts";
import { failure, type MessageSocket } from "#kube/transport.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import { checkMessage, checkOperation } from "./check-message.ts";
import { type CommandDeps, Commands } from "./commands.ts";
import { FileOperations } from "./file-operations.ts";
import { maskMessage } from "./mask-message.ts";
import { Operation } from "./operation.ts";

export interface SessionDeps extends CommandDeps {
  readonly logger: Logger;
  readonly files: Files;
  /** Hides the values of Secrets in error messages. */
  readonly mask: TextMask;
  /** Called whenever `busy` or `connected` changes. */
  readonly changed: () => void;
}

/** Finished operations whose result no client has acknowledged. Beyond this number, the oldest is discarded. */
const maxUnacknowledged = 64;
/** Unfinished operations of all kinds. Each takes memory of the agent, which other Runs need as well. */
const maxUnfinished = 256;
/** Suffixes of a command's name at the executor. After a restart, the name is all that the agent knows about a command. */
const terminalSuffix = "+tty";
const backgroundSuffix = "+bg";

/**
 * A session. The executor runs its commands, and the agent handles its files. The executor buffers a command's output until the
 * client has received it, and remembers which IDs it has started. A restarted agent therefore resumes where it stopped, and no
 * command runs twice.
 */
export class Session implements Service {
  readonly #deps: SessionDeps;
  readonly #commands: Commands;
  readonly #files: FileOperations;
  readonly #operations = new Map<string, Operation>();
  readonly #clients = new Set<MessageSocket>();
  readonly #life = new AbortController();
  #isRefusing = false;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
    this.#files = new FileOperations(deps, this.#life.signal);
    this.#commands = new Commands(deps, this.#files.paths, this.#life.signal);
  }

  /** Background commands may never end, so they do not delay a drain, and they prevent idling only while a client is connected. */
  get busy(): number {
    const countsBackground = !this.#isRefusing && this.connected > 0;
    return this.#unfinished.filter(({ background }) => countsBackground || !background).length;
  }

  get #unfinished(): Operation[] {
    return [...this.#operations.values()].filter(({ state }) => state !== "Done");
  }

  get connected(): number {
    return this.#clients.size;
  }

  async open(): Promise<void> {
    for (const { id, digest } of await this.#commands.findExisting()) {
      const kind = { terminal: digest.endsWith(terminalSuffix), background: digest.includes(backgroundSuffix) };
      const operation = this.#keep({ id, digest, text: "", isCommand: true, ...kind });
      void this.#commands.resume(operation).then(this.#deps.changed);
    }
  }

  refuse(): void {
    this.#isRefusing = true;
  }

  close(reason: string): void {
    this.#isRefusing = true;
    this.#life.abort(new Error(reason));
    for (const client of this.#clients) client.close(sessionCloseCodes.ended, reason);
  }

  refusal(): ApiStatus | undefined {
    if (!this.#life.signal.aborted) return undefined;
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
        await this.#take(message, data, socket, attached, left.signal);
      }
    } catch (error) {
      if (error instanceof SyntaxError) socket.close(sessionCloseCodes.malformed, "a message does not begin with JSON");
      else this.#deps.logger.debug("a session client disconnected", { error });
    } finally {
      left.abort();
      for (const one of attached.values()) one.abort();
      this.#clients.delete(socket);
      this.#deps.changed();
    }
  }

  async #take(
    message: ClientMessage,
    data: Buffer,
    socket: MessageSocket,
    attached: Map<string, AbortController>,
    left: AbortSignal,
  ): Promise<void> {
    const reply = (answer: ServerMessage, bytes?: Uint8Array) =>
      socket.send(encodeMessage(maskMessage(answer, this.#deps.mask), bytes));
    if (message.type === "list") {
      const operations = [...this.#operations.values()].map(({ id, state, terminal, background, text }) => ({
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
        const operation = message.type === "send" ? this.#begin(id, message.operation) : known;
        if (operation === undefined || "reason" in operation) {
          const why = operation ?? { reason: "NotFound" as const, message: `operation ${id} not found` };
          return reply({ type: "failed", id, seq: 0, ...why });
        }
        await reply({ type: "accepted", id });
        attached.get(id)?.abort();
        const reading = new AbortController();
        attached.set(id, reading);
        const { after = 0 } = message;
        if (after > 0) operation.acknowledge(after);
        void this.#deliver(operation, after, reply, AbortSignal.any([reading.signal, left]))
          .catch(() => {}) // the client is gone
          .then(() => attached.get(id) === reading && attached.delete(id));
        return;
      }
      case "acknowledge":
        known?.acknowledge(message.seq);
        return;
      case "cancel":
        known?.stop("cancelled");
        return;
      case "input":
      case "resize":
        // Not awaited: a program that reads nothing must not hold up the others. The client waits for `taken`.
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
    const upload = this.#files.upload(id);
    if (upload !== undefined) {
      if (message.type !== "input") return;
      await reply({ type: "taken", id, offset: await upload.take(message.offset, data, message.end ?? false) });
      return;
    }
    if (!operation.isCommand) return; // it is over, or takes none
    const input =
      message.type === "input"
        ? { data, offset: message.offset, end: message.end ?? false }
        : { data, offset: 0, terminal: { columns: message.columns, rows: message.rows } };
    const offset = await this.#commands.input(operation, input);
    if (message.type === "input") await reply({ type: "taken", id, offset });
  }

  /** The operation of that id; begins it if it is new. */
  #begin(id: string, asked: SessionOperation): Operation | { reason: SessionFailure; message: string } {
    const { command } = asked;
    const terminal = command?.terminal !== undefined;
    const background = command?.background === true;
    const suffix = (background ? backgroundSuffix : "") + (terminal ? terminalSuffix : "");
    const digest = hash("sha256", JSON.stringify(asked), "base64url").slice(0, 12) + suffix;
    const known = this.#operations.get(id);
    if (known !== undefined) {
      if (known.digest === digest) return known;
      return {
        reason: "Conflict",
        message: `the id ${id} was already used for a different operation; use a new id for each operation`,
      };
    }
    const problem = checkOperation(asked);
    if (problem !== undefined) return { reason: "Invalid", message: problem };
    if (this.#isRefusing)
      return { reason: "Finalizing", message: "the session is closing and is not accepting new operations" };
    if (this.#unfinished.length >= maxUnfinished) {
      const message = `the session already has ${maxUnfinished} unfinished operations; try again when one has finished`;
      return { reason: "QueueFull", message };
    }
    if (command !== undefined && !terminal && !background && this.#commands.isQueueFull) {
      const message = `${this.#deps.queueSize} commands are already queued; try again when one has finished`;
      return { reason: "QueueFull", message };
    }
    const text = (command?.shell ?? command?.argv?.join(" ") ?? Object.keys(asked)[0] ?? "").slice(0, 200);
    const operation = this.#keep({ id, digest, text, terminal, background, isCommand: command !== undefined });
    const work = command === undefined ? this.#doFiles(operation, asked) : this.#commands.run(operation, command);
    void work.then(this.#deps.changed);
    this.#deps.changed();
    return operation;
  }

  #keep(about: ConstructorParameters<typeof Operation>[0]): Operation {
    const operation = new Operation(about, (one) => {
      if (one.isTaken) this.#forget(one);
      else if (one.isCommand && one.state === "Running") this.#commands.acknowledge(one);
    });
    this.#operations.set(about.id, operation);
    const finished = [...this.#operations.values()].filter(({ state }) => state === "Done");
    if (finished.length > maxUnacknowledged && finished[0] !== undefined) this.#forget(finished[0]);
    return operation;
  }

  #forget(operation: Operation): void {
    this.#operations.delete(operation.id);
    this.#commands.forget(operation);
  }

  #doFiles(operation: Operation, asked: SessionOperation): Promise<void> {
    operation.state = "Running";
    return this.#files.perform(operation, asked, operation.stopped);
  }
}
