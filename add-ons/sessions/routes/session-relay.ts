/** Adapter that relays session WebSockets to agents byte for byte, which preserves backpressure. */

import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import type { Duplex } from "node:stream";
import { followOpening, openingWaitMs } from "#agent-link/opening-session.ts";
import type { AgentLink, AgentPod } from "#agent-link/port.ts";
import { sessionAgent } from "#agent-link/session-agent.ts";
import { requireWorkspaceUse, type WorkspaceAuthorizer } from "#agent-link/session-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { sessionProtocol } from "#api/sessions/api.ts";
import { portProtocol } from "#api/sessions/port-protocol.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { offeredProtocols } from "#process/route-upgrades.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import { errorMessage } from "#util/error-message.ts";

/** The connection limits per process and per user. Each connection has two sockets and their buffers. */
const defaultLimits = { connections: 1000, share: 500 };
/** The timeout for an agent's response, in milliseconds. */
const responseTimeoutMs = 10_000;
const maxKnownPods = 1000;

export interface SessionRequest extends WorkspaceAuthorizer {
  readonly namespace: string;
  readonly name: string;
  /** The authorized caller. Undefined if there is only one user. */
  readonly user?: string;
  readonly headers: IncomingHttpHeaders;
}

export class SessionRelay {
  readonly #client: Client;
  readonly #link: AgentLink;
  /**
   * The recently used Pods by UID, oldest first. A Run has no endpoint until it is Ready, so the Pod's last one is
   * tried.
   */
  readonly #knownPods = new BoundedMap<string, AgentPod>(maxKnownPods);
  readonly #limiter: ConnectionLimiter;
  readonly #open = new Set<() => void>();

  constructor(client: Client, link: AgentLink, { connections, share } = defaultLimits) {
    this.#client = client;
    this.#link = link;
    this.#limiter = new ConnectionLimiter("session connections", connections, share);
  }

  get connections(): number {
    return this.#limiter.taken;
  }

  /**
   * @param takeOver hands over the caller's connection. It is called only after the agent accepts.
   * @throws StatusError 400, 403, 404, 409, 426, 429, 503
   */
  async relay(sessionRequest: SessionRequest, takeOver: () => Duplex): Promise<void> {
    const releaseSlot = this.#limiter.take(sessionRequest.user);
    const { agent, accept, protocol } = await this.#upgrade(sessionRequest).catch((error: unknown) => {
      releaseSlot();
      throw error;
    });
    const caller = takeOver();
    const end = () => {
      agent.destroy();
      caller.destroy();
      this.#open.delete(end);
      releaseSlot();
    };

    this.#open.add(end);
    if (caller.destroyed || agent.destroyed) return end();

    // When the agent closes the connection, its last data is still sent.
    caller.on("error", end).on("close", end).on("finish", end);
    agent.on("error", end);
    const granted = ["HTTP/1.1 101 Switching Protocols", "Upgrade: websocket", "Connection: Upgrade"];
    caller.write(
      [...granted, `Sec-WebSocket-Accept: ${accept}`, `Sec-WebSocket-Protocol: ${protocol}`, "", ""].join("\r\n"),
    );
    agent.pipe(caller).pipe(agent);
  }

  /** Closes all connections. Their clients reconnect and resume. */
  close(): void {
    for (const end of this.#open) end();
  }

  async #upgrade(sessionRequest: SessionRequest): Promise<UpgradeResult> {
    const { namespace, name, headers } = sessionRequest;
    const offer = offerOf(headers);
    const connect = async (pod: AgentPod, session: Run) => {
      await requireWorkspaceUse(session, sessionRequest);
      return handshake(await this.#link(pod), `/runs/${session.metadata.uid}/session`, offer);
    };

    const deadline = AbortSignal.timeout(openingWaitMs);
    let run = await this.#client.of(runs).get({ namespace, name });
    run = await followOpening(this.#client, run, deadline, (next) => this.#claimant(next) !== undefined);
    const claimant = this.#claimant(run);
    if (claimant !== undefined) {
      // The agent responds as soon as it has marked the Run Ready. This fails if the agent has a new endpoint.
      const early = await connect(claimant, run).catch(() => undefined);
      if (early !== undefined) return early;

      run = await followOpening(this.#client, run, deadline, () => false);
    }

    const pod = sessionAgent(run);
    this.#knownPods.set(pod.uid, pod);
    try {
      return await connect(pod, run);
    } catch (error) {
      if (error instanceof StatusError) throw error;

      const message = `could not reach Pod ${pod.name} of session ${name}: ${errorMessage(error)}`;
      throw new StatusError(failure(503, "ServiceUnavailable", message), undefined, { cause: error });
    }
  }

  /** Returns the Pod that is opening the session, if an earlier session has used it. */
  #claimant({ metadata, spec, status }: Run): AgentPod | undefined {
    if (spec.mode?.session === undefined || spec.termination !== undefined || status?.phase !== "Running") return;

    const pod = this.#knownPods.get(status.assignedPodUID ?? "");
    return pod?.namespace === metadata.namespace ? pod : undefined;
  }
}

interface UpgradeResult {
  readonly agent: Duplex;
  readonly accept: string;
  readonly protocol: string;
}

/** The parts of a caller's handshake that the agent receives. */
interface Offer {
  readonly key: string;
  readonly protocol: string;
}

function offerOf(headers: IncomingHttpHeaders): Offer {
  const { connection = "", upgrade = "", "sec-websocket-key": key = "" } = headers;
  const isWebSocket =
    /(^|,)\s*upgrade\s*(,|$)/i.test(connection) && /^websocket$/i.test(upgrade) && /^[\w+/]{22}==$/.test(key);
  const protocol = [sessionProtocol, portProtocol].find((one) => offeredProtocols(headers).includes(one));
  if (isWebSocket && protocol !== undefined) return { key, protocol };
  throw new StatusError(
    failure(
      426,
      "UpgradeRequired",
      `connecting to a session requires a WebSocket with the subprotocol ${sessionProtocol}; use krt session or an SDK`,
    ),
  );
}

/**
 * Forwards only the caller's key until the agent has switched protocols. While the connection still speaks HTTP, the
 * caller could use the relay's identity to request other Runs.
 */
function handshake(connection: Duplex, path: string, { key, protocol }: Offer): Promise<UpgradeResult> {
  const headers = {
    host: "localhost",
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": key,
    "sec-websocket-protocol": protocol,
  };
  const outgoing = request({ createConnection: () => connection, path, headers });
  const timer = setTimeout(
    () => outgoing.destroy(new Error(`no response within ${responseTimeoutMs} ms`)),
    responseTimeoutMs,
  );
  return new Promise<UpgradeResult>((resolve, reject) => {
    outgoing.on("error", reject);
    outgoing.on("response", (response) => {
      reject(rejectionOf(response));
      connection.destroy();
    });
    outgoing.on("upgrade", (response, agent, head) => {
      if (response.headers["sec-websocket-protocol"] !== protocol) {
        agent.destroy();
        const message = `the session's Pod did not accept the protocol ${protocol}; open a new session`;
        return reject(new StatusError(failure(426, "UpgradeRequired", message)));
      }

      agent.unshift(head);
      resolve({ agent, protocol, accept: String(response.headers["sec-websocket-accept"]) });
    });
    outgoing.end();
  }).finally(() => clearTimeout(timer));
}

function rejectionOf({ statusCode }: IncomingMessage): Error {
  if (statusCode === 409)
    return new StatusError(failure(409, "Conflict", "the session is not running on its assigned Pod"));
  return new Error(`the agent returned HTTP ${statusCode}`);
}
