import { artifactsRoot } from "#api/artifacts/download-api.ts";
import { createClient } from "#clients/client.ts";
import type { Assets } from "#console/server/assets.ts";
import { tokenAuthenticator } from "#console/server/authenticator.ts";
import { reviewMs } from "#console/server/permissions.ts";
import { type Console, serveConsole } from "#console/server/server.ts";
import type { SingleSignOn } from "#console/server/single-sign-on.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { type ApiRequest, failure, StatusError, type Transport } from "#kube/transport.ts";
import { CallsNotServedError } from "#sdk/functions/call-routes.ts";
import { silentLogger, systemClock, systemRandom } from "#system/adapters.ts";
import type { Clock } from "#system/ports.ts";

/** The tokens that the cluster knows, each with the namespaces that it can access. */
export type Tokens = Map<string, readonly string[]>;

/** All replicas have this certificate. */
export const certificate = makeCertificate("console");

interface Options {
  readonly singleSignOn?: SingleSignOn;
  readonly clock?: Clock;
  readonly assets?: Assets;
}

/**
 * Creates a team console replica for a cluster that accepts only these tokens. The local cluster itself has a single
 * user with all permissions.
 */
export function startSharedConsole(transport: Transport, tokens: Tokens, options: Options = {}): Promise<Console> {
  const { singleSignOn, clock = systemClock, assets = new Map() } = options;
  return serveConsole({
    port: 0,
    host: "127.0.0.1",
    tls: { cert: certificate.cert, key: certificate.key },
    key: new Uint8Array(32).fill(7),
    authenticator: tokenAuthenticator({ connect: (token) => createClient(guarded(transport, token, tokens)), clock }),
    singleSignOn,
    assets,
    server: "https://cluster.test",
    namespace: "default",
    clock,
    random: systemRandom,
    logger: silentLogger,
  });
}

/** Real time, which a test can move forward. Timers that become due fire at once. */
export class SkippingClock implements Clock {
  readonly #timers = new Set<{ readonly due: number; readonly fire: () => void }>();
  #skippedMs = 0;

  now(): number {
    return systemClock.now() + this.#skippedMs;
  }

  monotonic(): number {
    return systemClock.monotonic() + this.#skippedMs;
  }

  after(ms: number, fn: () => void): () => void {
    const cancel = () => {
      this.#timers.delete(timer);
      cancelReal();
    };

    const fire = () => {
      cancel();
      fn();
    };

    const timer = { due: this.monotonic() + ms, fire };
    const cancelReal = systemClock.after(ms, fire);
    this.#timers.add(timer);
    return cancel;
  }

  /** @param ms by default, until the next review of permissions */
  skip(ms = reviewMs): void {
    this.#skippedMs += ms;
    for (const timer of this.#timers) if (timer.due <= this.monotonic()) timer.fire();
  }
}

/** The tokens `ann` and `ann.2` belong to the same user. */
const nameOf = (token: string): string => token.split(".")[0] ?? "";

/** Rejects the requests that an API server with users and RBAC would deny. */
function guarded(transport: Transport, token: string, tokens: Tokens): Transport {
  const check = ({ path }: ApiRequest) => {
    const allowed = tokens.get(token);
    if (allowed === undefined) throw new StatusError(failure(401, "Unauthorized", "Unauthorized"));

    const namespace = /\/namespaces\/([^/]+)/.exec(path)?.[1];
    if (namespace !== undefined && !allowed.includes(namespace)) {
      throw new StatusError(failure(403, "Forbidden", `you may not look into ${namespace}`));
    }

    return allowed;
  };

  return {
    ...transport,
    async exchange(request) {
      // Function calls then go through the gateway, which checks the token itself.
      if (!request.path.startsWith(artifactsRoot) || transport.exchange === undefined)
        throw new CallsNotServedError("this connection cannot carry calls");

      check({ method: request.method, path: request.path });
      return transport.exchange(request);
    },
    async request<T>(request: ApiRequest): Promise<T> {
      const allowed = check(request);
      if (request.path.endsWith("/selfsubjectreviews"))
        return { status: { userInfo: { username: nameOf(token) } } } as T;
      if (!request.path.endsWith("/selfsubjectaccessreviews")) return transport.request<T>(request);

      const { spec } = request.body as { spec: { resourceAttributes: { namespace?: string } } };
      return { status: { allowed: allowed.includes(spec.resourceAttributes.namespace ?? "") } } as T;
    },
    async stream<T>(request: ApiRequest): Promise<AsyncIterable<T>> {
      check(request);
      return transport.stream<T>(request);
    },
    async openSocket(request) {
      check({ method: "GET", path: request.path });
      if (transport.openSocket === undefined) throw new TypeError("this transport does not support WebSockets");
      return transport.openSocket(request);
    },
    close: async () => {},
  };
}
