/** Adapter that connects the clients of sessions to servers on the Pod's loopback interface. */

import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { podPorts } from "#api/runtimes/pod-layout.ts";
import { checkSchema } from "#api/schema/check.ts";
import { reservedPortMessage } from "#api/sessions/port-protocol.ts";
import { PortRequest, type PortResponse } from "#api/sessions/ports.ts";
import { joinStreams, portStream } from "#kube/port-stream.ts";
import { failure, type MessageSocket, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import { errorMessage } from "#util/error-message.ts";
import { jsonProblem, parseJson } from "#util/json.ts";

/** Each connection has buffers in the agent, and takes one of the 1,024 connections of its port. */
const maxPerPod = 512;
const maxPerSession = 128;
/** A server whose backlog is full neither accepts nor rejects a connection. */
const connectMs = 5000;

/** Serves the WebSockets that carry TCP connections, for all sessions of a Pod. */
export class PortTunnels {
  readonly #reserved: ReadonlySet<number>;
  readonly #limiter = new ConnectionLimiter("connections to the ports of this Pod", maxPerPod, maxPerPod);
  readonly #bySession = new Map<string, number>();

  /** @param reservedPorts ports to reject in addition to the agent's own */
  constructor(reservedPorts: readonly number[] = []) {
    this.#reserved = new Set([...Object.values(podPorts), ...reservedPorts]);
  }

  /** Serves one WebSocket until its connection ends. Never rejects. */
  async serve(socket: MessageSocket, sessionUid: string): Promise<void> {
    const messages = socket.messages()[Symbol.asyncIterator]();
    const reply = (response: PortResponse) => socket.send(Buffer.from(JSON.stringify(response)));
    try {
      using cleanup = new DisposableStack();
      const first = await messages.next();
      if (first.done) return;

      const { port, dryRun } = parseRequest(first.value);
      if (this.#reserved.has(port)) throw new StatusError(failure(403, "Forbidden", reservedPortMessage(port)));
      if (dryRun) return await reply({ type: "connected" });

      cleanup.defer(this.#admit(sessionUid));
      const server = cleanup.adopt(await connectLoopback(port), (connection) => void connection.destroy());
      await reply({ type: "connected" });
      await joinStreams(portStream(socket, messages), server);
    } catch (error) {
      // Any other error means that the client has disconnected.
      if (!(error instanceof StatusError)) return;

      await reply({ type: "failed", code: error.code, reason: error.reason, message: error.message }).catch(() => {});
    } finally {
      socket.close();
    }
  }

  #admit(sessionUid: string): () => void {
    const count = () => this.#bySession.get(sessionUid) ?? 0;
    if (count() >= maxPerSession) {
      const message = `the session already has ${maxPerSession} connections to its ports; close some and try again`;
      throw new StatusError(failure(429, "TooManyRequests", message));
    }

    const release = this.#limiter.take(undefined);
    this.#bySession.set(sessionUid, count() + 1);
    return () => {
      release();
      if (count() === 1) this.#bySession.delete(sessionUid);
      else this.#bySession.set(sessionUid, count() - 1);
    };
  }
}

function parseRequest(bytes: Buffer): PortRequest {
  const invalid = (message: string) => new StatusError(failure(400, "BadRequest", message));
  let request: unknown;
  try {
    request = parseJson(bytes.toString("utf8"));
  } catch (error) {
    throw invalid(`the first message ${jsonProblem(error)}; send an object such as {"port":8000}`);
  }

  const problem = checkSchema(PortRequest, request);
  if (problem !== undefined) throw invalid(`${problem.field || "the first message"}: ${problem.message}`);
  return request as PortRequest;
}

/**
 * A server that binds to `localhost` may listen on either address. A name is never resolved, because it could lead
 * elsewhere.
 */
async function connectLoopback(port: number): Promise<Socket> {
  try {
    return await connectTo("127.0.0.1", port).catch((error: unknown) =>
      connectTo("::1", port).catch(() => Promise.reject(error)),
    );
  } catch (error) {
    const message =
      (error as NodeJS.ErrnoException).code === "ECONNREFUSED"
        ? `nothing is listening on port ${port} in the session; start a server on 127.0.0.1 or 0.0.0.0`
        : `could not connect to port ${port} in the session: ${errorMessage(error)}`;
    throw new StatusError(failure(502, "PortUnreachable", message));
  }
}

async function connectTo(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port, allowHalfOpen: true, noDelay: true }).on("error", () => {});
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(connectMs) });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  }
}
