/** Adapter: the connection to the Runtime Gateway of a cluster. */

import { buildConnector, type Dispatcher, Pool } from "undici";
import { callIdHeader, failureHeader } from "#api/gateway/api.ts";
import { statusError } from "#kube/http-status.ts";
import type { Credentials } from "#kube/http-transport.ts";
import { type RawResponse, StatusError, TransportError } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";

/** The URL of a gateway, and the CA that verifies its certificate. */
export interface GatewayAddress {
  /** The URL of the gateway, such as `https://gateway.example.com`. Only a loopback address can use `http`. */
  readonly url: string;
  /** The CA certificates to trust, in PEM format. Default: the CAs that Node.js trusts. */
  readonly ca?: string | undefined;
}

export interface GatewayRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  readonly signal?: AbortSignal | undefined;
  /** Fails the request when nothing arrives for this long. Default: no limit. */
  readonly idleTimeoutMs?: number;
}

export interface GatewayResponse {
  readonly code: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The body, which can be read only once. */
  readonly body: AsyncIterable<Uint8Array>;
}

/** No connection to the gateway could be established, so the request was not sent. */
export class NotConnectedError extends TransportError {}

/**
 * Returns a response of a function, whatever its status, or a successful response of a server.
 *
 * @throws StatusError for any other response
 */
export async function toGatewayResponse(
  operation: string,
  response: RawResponse,
  now: number,
): Promise<GatewayResponse> {
  const { statusCode: code, headers, body } = response;
  // A response without a call ID comes from kruntimes or a proxy.
  const isRegularResponse = code < 300 || headers[callIdHeader] !== undefined;
  if (isRegularResponse && headers[failureHeader] === undefined) return { code, headers, body };

  const text = await body.text().catch(() => ""); // the status code is enough if the connection breaks
  throw statusError(operation, code, text, headers["retry-after"]?.toString(), now);
}

/** Every request has the user's token, so it must be encrypted unless it stays on this machine. */
function checkEncrypted(url: string): void {
  const { protocol, hostname } = new URL(url);
  if (protocol === "https:" || /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)) return;

  throw new TypeError(`the gateway ${url} is not an https URL, so your token would not be encrypted; use https://`);
}

/** Sends requests with a cluster user's credentials. */
export class Gateway {
  readonly #credentials: (renew: boolean) => Promise<Credentials>;
  readonly #clock: Clock;
  readonly #pool: Pool;
  readonly #closing = new AbortController();
  readonly #connectErrors = new WeakSet<Error>();
  #hasConnected = false;
  readonly url: string;

  constructor({ url, ca }: GatewayAddress, credentials: (renew: boolean) => Promise<Credentials>, clock: Clock) {
    checkEncrypted(url);
    this.url = url;
    this.#credentials = credentials;
    this.#clock = clock;
    this.#pool = new Pool(new URL(url).origin, {
      allowH2: false,
      pipelining: 1,
      // Load balancers drop idle connections silently, and a function call that is sent into one cannot be repeated.
      keepAliveMaxTimeout: 25_000,
      connect: (options, done) => {
        const fail = (error: Error) => {
          this.#connectErrors.add(error);
          done(error, null);
        };

        // A kubeconfig may have a certificate in place of a token.
        credentials(false)
          .then(({ tls: { cert, key } = {} }) =>
            buildConnector({ timeout: 10_000, allowH2: false, ca, cert, key })(options, (error, socket) =>
              error === null ? done(null, socket) : fail(error),
            ),
          )
          .catch(fail);
      },
    }).once("connect", () => {
      this.#hasConnected = true;
    });
  }

  /** Whether a connection has ever been established. */
  get hasConnected(): boolean {
    return this.#hasConnected;
  }

  /** Aborted by {@link close}. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * @returns a response whose body the caller must read
   * @throws StatusError if the gateway or a proxy rejects the request; TransportError if there is no response
   */
  send(request: GatewayRequest): Promise<GatewayResponse> {
    // An unauthenticated request has no effect, so it is safe to retry with renewed credentials.
    return this.#send(request, false).catch((error: unknown) =>
      error instanceof StatusError && error.code === 401 ? this.#send(request, true) : Promise.reject(error),
    );
  }

  async #send(request: GatewayRequest, renew: boolean): Promise<GatewayResponse> {
    const { method, path, headers, body, signal, idleTimeoutMs = 0 } = request;
    const { headers: identity } = await this.#credentials(renew);
    let response: Dispatcher.ResponseData;
    try {
      response = await this.#pool.request({
        method,
        path: `${new URL(this.url).pathname.replace(/\/$/, "")}${path}`,
        headers: { ...headers, ...identity },
        body: body ?? null,
        headersTimeout: idleTimeoutMs,
        bodyTimeout: idleTimeoutMs,
        ...(signal !== undefined && { signal }),
      });
    } catch (error) {
      signal?.throwIfAborted();
      const Failure = error instanceof Error && this.#connectErrors.has(error) ? NotConnectedError : TransportError;
      throw new Failure(`could not reach the gateway at ${this.url}`, { cause: error });
    }

    return toGatewayResponse(`${method} ${path}`, response, this.#clock.now());
  }

  close(): Promise<void> {
    this.#closing.abort(new TransportError(`the client of the gateway at ${this.url} was closed`));
    return this.#pool.destroy();
  }
}
