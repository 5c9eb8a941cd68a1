/** Adapter that connects to the sessions of sandboxes, and keeps idle connections for later requests. */
import type { KeyObject } from "node:crypto";
import { once } from "node:events";
import type { Socket } from "node:net";
import { WebSocket } from "ws";
import type { AgentLink } from "#agent-link/port.ts";
import { sessionAgent } from "#agent-link/session-agent.ts";
import { maxSessionMessageBytes, type SessionOperation, sessionProtocol } from "#api/sessions/api.ts";
import { isMoving } from "#api/sessions/moving.ts";
import { type MessageSocket, TransportError } from "#kube/transport.ts";
import { messageSocket } from "#kube/web-socket.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import type { RemoteOperation } from "#sdk/sessions/remote-operation.ts";
import type { Cancel, Clock, Random } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { decryptEnvs, type Envs } from "./envs.ts";
import type { Exchange } from "./exchange.ts";
import { isRunning, type Sandbox } from "./sandbox.ts";

const idleMs = 120_000;
const maxIdlePerSandbox = 4;
const maxIdle = 1000;
const handshakeMs = 10_000;

/** The session of a sandbox, for the duration of one request. */
export interface SandboxSession {
  /** The status of its Run may be outdated. */
  readonly sandbox: Sandbox;
  /** Returns the variables for the user's processes. @throws StatusError 400 */
  envs(): Envs;
  /** Starts an operation, which is cancelled if the request ends first. */
  begin(operation: SessionOperation, idPrefix?: string): RemoteOperation;
  /** Starts a command that outlives the request. Without the command, attaches to an existing one. */
  follow(id: string, command?: SessionOperation["command"]): RemoteOperation;
  /** Reserves memory for data from the session that the request has to hold. @throws StatusError 429 */
  reserve(bytes: number): void;
}

export interface SandboxConnectionsDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly link: AgentLink;
  readonly key: KeyObject;
  /** Waits for a sandbox that is moving, and resumes a sandbox that has `autoResume`. Returns its new state. */
  readonly whenRunning: (sandbox: Sandbox | undefined, signal: AbortSignal) => Promise<Sandbox | undefined>;
  /** Reads the current state of a sandbox. */
  readonly find: (id: string) => Promise<Sandbox | undefined>;
}

/**
 * A request has its connection to itself. The session protocol cannot detach from one command, so a request that leaves
 * a command running closes the connection.
 */
export class SandboxConnections {
  readonly #deps: SandboxConnectionsDeps;
  readonly #idle = new Map<string, Map<SessionConnection, Cancel>>();
  /** The sandboxes that have idle connections. */
  readonly #sandboxes = new Map<string, Sandbox>();
  #idleCount = 0;
  #isClosed = false;

  constructor(deps: SandboxConnectionsDeps) {
    this.#deps = deps;
  }

  /** @throws SessionEndedError if the sandbox is not running */
  async use(id: string, exchange: Exchange, work: (session: SandboxSession) => Promise<void>): Promise<void> {
    const { signal } = exchange;
    signal.throwIfAborted();
    const { random, key } = this.#deps;
    const sandbox = await this.#runningSandbox(id, signal);
    signal.throwIfAborted();
    const connection = this.#takeIdle(id) ?? this.#connect(id);
    const followed = new Set<string>();
    const leave = () => {
      for (const operation of connection.running) if (!followed.has(operation.id)) connection.cancel(operation.id);
      connection.close();
    };

    signal.addEventListener("abort", leave);
    try {
      await connection.connected;
      await work({
        sandbox,
        envs: () => decryptEnvs(key, id, sandbox.encryptedEnvs),
        begin: (operation, idPrefix = "") => connection.begin(`${idPrefix}${random.uuid()}`, operation),
        reserve: (bytes) => exchange.reserve(bytes),
        follow(commandId, command) {
          followed.add(commandId);
          return connection.begin(commandId, command && { command });
        },
      });
    } finally {
      signal.removeEventListener("abort", leave);
      if (connection.running.length > 0 || !this.#keepIdle(sandbox, connection)) leave();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#idle.keys()) this.#closeIdle(id);
  }

  /**
   * An open connection saves reading the Run, except with `autoResume`: the request must then wait for a pause that has
   * begun.
   */
  async #runningSandbox(id: string, signal: AbortSignal): Promise<Sandbox> {
    const known = this.#sandboxes.get(id);
    const hasSocket = this.#idle
      .get(id)
      ?.keys()
      .some(({ isConnected }) => isConnected);
    if (hasSocket && known !== undefined && known.autoResumeSeconds === undefined) return known;

    const sandbox = requireRunning(id, await this.#deps.whenRunning(await this.#deps.find(id), signal));
    if (sandbox.run.status?.assignmentEpoch !== known?.run.status?.assignmentEpoch) this.#closeIdle(id);
    return sandbox;
  }

  #closeIdle(id: string): void {
    for (const connection of this.#idle.get(id)?.keys() ?? []) this.#remove(id, connection).close();
  }

  #takeIdle(id: string): SessionConnection | undefined {
    for (const connection of this.#idle.get(id)?.keys() ?? []) {
      if (this.#remove(id, connection).isConnected) return connection;

      connection.close();
    }

    return undefined;
  }

  #keepIdle(sandbox: Sandbox, connection: SessionConnection): boolean {
    const id = sandbox.run.metadata.name;
    const idle = this.#idle.get(id) ?? new Map<SessionConnection, Cancel>();
    const isFull = idle.size >= maxIdlePerSandbox || this.#idleCount >= maxIdle;
    if (isFull || this.#isClosed || connection.disconnected.aborted) return false;

    const cancel = this.#deps.clock.after(idleMs, () => this.#remove(id, connection).close());
    this.#idle.set(id, idle.set(connection, cancel));
    this.#sandboxes.set(id, sandbox);
    this.#idleCount++;
    return true;
  }

  #remove(id: string, connection: SessionConnection): SessionConnection {
    const idle = this.#idle.get(id);
    idle?.get(connection)?.();
    if (idle?.delete(connection)) this.#idleCount--;
    if (idle?.size === 0) for (const map of [this.#idle, this.#sandboxes]) map.delete(id);
    return connection;
  }

  #connect(id: string): SessionConnection {
    // Opening a connection reads the Run, so it already detects a session that has ended.
    return new SessionConnection({
      ...this.#deps,
      open: (signal) => this.#open(id, signal),
      getEndReason: async () => undefined,
    });
  }

  async #open(id: string, signal: AbortSignal): Promise<MessageSocket> {
    const found = await this.#deps.find(id);
    if (isMoving(found?.run.status)) throw new TransportError(`sandbox ${id} is moving to another Pod`);

    const sandbox = requireRunning(id, found);
    try {
      const stream = await this.#deps.link(sessionAgent(sandbox.run));
      const socket = new WebSocket(`ws://localhost/runs/${sandbox.run.metadata.uid}/session`, [sessionProtocol], {
        createConnection: () => stream as Socket,
        handshakeTimeout: handshakeMs,
        maxPayload: maxSessionMessageBytes,
        perMessageDeflate: false,
      });
      // A message from the agent causes a write to the client and an acknowledgment. The client is waiting, so it goes
      // first.
      socket.on("message", () => {
        stream.cork();
        setImmediate(() => stream.uncork());
      });
      const messages = messageSocket(socket, `sandbox ${id}`);
      await once(socket, "open");
      if (signal.aborted) messages.close();
      return messages;
    } catch (error) {
      throw new TransportError(`could not reach sandbox ${id}: ${errorMessage(error)}`, { cause: error });
    }
  }
}

function requireRunning(id: string, sandbox: Sandbox | undefined): Sandbox {
  if (sandbox !== undefined && isRunning(sandbox)) return sandbox;
  throw new SessionEndedError(`sandbox ${id} is not running`);
}
