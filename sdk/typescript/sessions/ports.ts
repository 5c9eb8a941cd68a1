import type { PortUrl } from "#api/gateway/ports.ts";
import { maxPort, portProtocol } from "#api/sessions/port-protocol.ts";
import type { PortRequest } from "#api/sessions/ports.ts";
import { connectPort } from "#kube/port-stream.ts";
import type { MessageSocket } from "#kube/transport.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import type { Clock } from "#system/ports.ts";
import { withReaderHeartbeat } from "./heartbeat.ts";
import { listenAndForward, type PortForward } from "./port-forward.ts";

/** Options for {@link SessionPorts.portUrl}. */
export interface PortUrlOptions {
  /** How long the URL is valid. The default is 1 hour, and the maximum is 24 hours. */
  readonly expiresInSeconds?: number | undefined;
}

/** Options for {@link SessionPorts.forwardPort}. */
export interface ForwardPortOptions {
  /** The port to listen on. Default: a free port. */
  readonly localPort?: number | undefined;
  /** Called when one connection cannot be forwarded, for example because the server is not listening yet. */
  readonly onError?: ((error: Error) => void) | undefined;
}

/** The methods that reach a server inside a session. */
export interface SessionPorts {
  /**
   * Returns a URL at which the gateway serves a port over HTTP and WebSocket. Anyone who has the URL can reach the port
   * until the URL expires or the session ends.
   *
   * @throws StatusError with the reason `PortUrlsDisabled` if the cluster has no domain for port URLs
   */
  portUrl(port: number, options?: PortUrlOptions): Promise<PortUrl>;
  /**
   * Listens on this machine, and forwards TCP connections to a port in the session. This method does not need the
   * gateway.
   *
   * @throws StatusError with the code 403 if kruntimes reserves the port
   */
  forwardPort(port: number, options?: ForwardPortOptions): Promise<PortForward>;
}

/** How a client reaches one session, through either the API server or the gateway. */
export interface PortRoute {
  /** Opens a new WebSocket to the session. */
  open(protocol: string, signal: AbortSignal): Promise<MessageSocket>;
  /** Returns the JSON at a path below the session's path. */
  get(suffix: string): Promise<PortUrl>;
  /** Aborted when the session has ended, or the client has disconnected from it. */
  readonly disconnected: AbortSignal;
  readonly clock: Clock;
}

export function portMethods({ open, get, disconnected, clock }: PortRoute): SessionPorts {
  /** @param onError called if the connection goes silent after it was established */
  async function connectTo(request: PortRequest, signal: AbortSignal, onError?: (error: Error) => void) {
    const dead = new AbortController();
    const socket = await open(portProtocol, AbortSignal.any([signal, dead.signal]));
    const watched = withReaderHeartbeat(socket, clock, (error) => dead.abort(error));
    const stream = await connectPort(watched, request).catch((error: unknown) => {
      throw dead.signal.reason ?? error;
    });
    dead.signal.addEventListener("abort", () => onError?.(dead.signal.reason));
    return stream;
  }

  return {
    async portUrl(port, options = {}) {
      rejectUnknownOptions(options, ["expiresInSeconds"]);
      const { expiresInSeconds } = options;
      checkPort("port", port, 1);
      const query = expiresInSeconds === undefined ? "" : `?expiresInSeconds=${encodeURIComponent(expiresInSeconds)}`;
      return get(`/ports/${port}${query}`);
    },
    async forwardPort(port, options = {}) {
      rejectUnknownOptions(options, ["localPort", "onError"]);
      const { localPort = 0, onError = () => {} } = options;
      checkPort("port", port, 1);
      checkPort("localPort", localPort, 0);
      disconnected.throwIfAborted();
      (await connectTo({ port, dryRun: true }, disconnected)).destroy();
      const connect = (signal: AbortSignal) => connectTo({ port }, signal, onError);
      return listenAndForward({ localPort, connect, onError, disconnected });
    },
  };
}

function checkPort(name: string, value: number, minimum: number): void {
  if (Number.isInteger(value) && value >= minimum && value <= maxPort) return;
  throw new RangeError(`${name} must be an integer from ${minimum} to ${maxPort}, but it is ${value}`);
}
